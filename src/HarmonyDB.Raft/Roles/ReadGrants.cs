namespace HarmonyDB.Raft.Roles;

/// <summary>The read leases that a leader must respect: those that it grants, and those of earlier leaders.</summary>
internal sealed class ReadGrants
{
    private readonly RaftNode _node;
    private readonly List<ReadHolder> _holders = [];

    // The members that may still hold a lease of an earlier term.
    private readonly List<MemberId> _unheard = [];
    private readonly TimeSpan _earlierLeasesEnd = TimeSpan.MinValue;

    public ReadGrants(RaftNode node)
    {
        _node = node;
        foreach (var configuration in node.ConfigurationsSinceCommit)
        {
            if (configuration.ReadLeases is { } terms)
            {
                _unheard = [.. _unheard.Union(configuration.Members).Except([node.Id])];
                _earlierLeasesEnd = new TimeSpan(Math.Max(_earlierLeasesEnd.Ticks, (node.Now + terms.Wait).Ticks));
            }
        }
    }

    /// <summary>Whether any lease can hold a commit back.</summary>
    public bool Any => _holders.Count > 0 || _unheard.Count > 0;

    /// <summary>When a lease ends that holds a commit back.</summary>
    public TimeSpan Deadline
    {
        get
        {
            var deadline = _unheard.Count > 0 ? _earlierLeasesEnd : TimeSpan.MaxValue;
            foreach (var holder in _holders)
            {
                deadline = holder.IsAwaited && holder.Until < deadline ? holder.Until : deadline;
            }
            return deadline;
        }
    }

    /// <summary>The leases that may be in effect; null unless the configuration has some, and is committed.</summary>
    public ReadLeaseTerms? Terms => _node.ConfigurationIndex <= _node.Commit ? _node.Configuration.ReadLeases : null;

    /// <summary>What is known of a member that has had a grant.</summary>
    public ReadHolder? Find(MemberId member)
    {
        foreach (var holder in _holders)
        {
            if (holder.Member == member)
            {
                return holder;
            }
        }
        return null;
    }

    /// <summary>Grants a lease for a confirmed request, and returns its floor; zero if it is refused.</summary>
    /// <param name="member">The member that asks.</param>
    /// <param name="heardAt">When it last responded.</param>
    public LogIndex TryGrant(MemberId member, TimeSpan heardAt)
    {
        if (Terms is not { } terms || !_node.Configuration.IsMember(member))
        {
            return LogIndex.Zero;
        }
        // A new leader confirms requests late. One from a member that has failed since would delay commits again.
        if (_node.Now - heardAt >= terms.Duration)
        {
            return LogIndex.Zero;
        }
        if (Find(member) is not { } holder)
        {
            _holders.RemoveAll(old => !old.Holds(_node.Now) && !_node.Configuration.IsMember(old.Member));
            _holders.Add(holder = new ReadHolder(member));
        }
        return holder.TryGrant(_node.LastIndex, _node.Now + terms.Wait, _node.Now) ? _node.LastIndex : LogIndex.Zero;
    }

    /// <summary>A member has responded in this term, and has the log up to an index.</summary>
    /// <returns>Whether more may be committed now.</returns>
    public bool Responded(MemberId member, LogIndex received) =>
        _unheard.Remove(member) | (received <= _node.LastIndex && Find(member)?.Receive(received, _node.Now) == true);

    /// <summary>How far a member may commit, at most to an index. The holders that limit it are awaited.</summary>
    public LogIndex Limit(LogIndex wanted, MemberId committer)
    {
        if (_node.Now >= _earlierLeasesEnd)
        {
            _unheard.Clear();
        }
        var limit = _unheard.Count > 0 ? LogIndex.Zero : wanted;
        foreach (var holder in _holders)
        {
            limit = holder.Member == committer ? limit : LogIndex.Min(limit, holder.Limit(wanted, _node.Now));
        }
        return limit;
    }
}
