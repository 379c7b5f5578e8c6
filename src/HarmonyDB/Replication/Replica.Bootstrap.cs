using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Replication;

// Hello messages and their responses: bootstrap, admission and the comparison of histories.
internal sealed partial class Replica
{
    /// <summary>Event: this is how Akka.Cluster sees the nodes with the database's role.</summary>
    public void SeeCluster(ClusterView view)
    {
        _rejoin?.Found([.. view.Nodes.Select(node => node.Name)]);
        _membership.See(view, State, _now);
        TryCreateCluster();
        Pump();
    }

    /// <summary>Event: the archive is empty, so there is nothing to restore in place of a bootstrap.</summary>
    public void PermitBootstrap()
    {
        TryCreateCluster(isArchiveEmpty: true);
        Pump();
    }

    // A node with corrupt files was a member. Bootstrapping an empty cluster would discard the former cluster's data.
    private NodeIdentity[]? FindFounders() =>
        _node is null && _identity.Replaces == default && _adopted is null ? _membership.FindFounders(_identity) : null;

    private void TryCreateCluster(bool isArchiveEmpty = false)
    {
        if ((_options.RestoresIfEmpty && !isArchiveEmpty) || FindFounders() is not { } founders)
        {
            return;
        }

        ulong clusterId;
        do
        {
            clusterId = _random.NextUInt64();
        }
        while (clusterId == 0);

        var created = ClusterConfiguration.Initial(clusterId, founders, _options.UnixMilliseconds(_now));
        Adopt(new HelloResponse(_identity, created, ""));
        Emit(new NoticeEffect(NoticeKind.Membership, false, _membership.DescribeBootstrap(founders, clusterId)));
    }

    private void TakeHello(Hello hello)
    {
        if (!_membership.Take(hello, State, _now))
        {
            return;
        }

        if (!SharesHistory(hello.Sender, hello.History))
        {
            // The sender needs this member's history, and nothing else of it applies there.
            Emit(new SendEffect(hello.Sender.RaftAddress, new HelloResponse(_identity, null, "")));
            return;
        }

        _versions.Heard(hello.Sender, Configuration, _now);
        RememberIfLost(hello.Sender);
        Respond(hello);
        ClientUrlPublisher.Heard(hello.Sender, _node, Configuration);
        TryCreateCluster();
    }

    private bool SharesHistory(NodeIdentity peer, HistoryReport? history) =>
        history is null || _node is null || peer.ClusterId != _identity.ClusterId
        || SharesHistory(new MemberId(peer.MemberId), peer.RaftAddress, history);

    private bool SharesHistory(MemberId sender, string? address, HistoryReport history)
    {
        string? known = _membership.Routes?.GetValueOrDefault(sender) ?? Configuration?.Find(sender)?.RaftAddress;
        bool isCopy = sender == _node!.Id
            || (address is not null && known is not null && !PeerAddress.AreSame(address, known));
        if (!_history.Admits(sender, isCopy, history, State, _now))
        {
            ProbeMembers(sender, _node);
            return false;
        }

        if (history.HasLostEntries && history.Term == _node.Term && !isCopy)
        {
            _permits.HeardOfLoss(sender, _node, _now);
        }

        return true;
    }

    // A member that has lost its configuration with its store still has to find one that sends a copy.
    private void RememberIfLost(NodeIdentity peer)
    {
        if (_repair.IsLost && Configuration is null && peer.ClusterId == _identity.ClusterId)
        {
            _peers.Remember(peer);
        }
    }

    // An old configuration may not name the sender.
    private void ProbeMembers(MemberId sender, RaftNode node)
    {
        if (_history.IsProbeDue(node, _now))
        {
            foreach (MemberId member in node.Configuration.Members.Union([sender]).Where(id => id != node.Id))
            {
                Send(member, new Hello(_identity, []));
            }
        }
    }

    private void Adopt(HelloResponse response)
    {
        ulong offered = response.Configuration!.ClusterId;
        if (_options.PinnedClusterId is not 0 and var pinned && pinned != offered)
        {
            Emit(new StopEffect($"harmony.cluster.id is {pinned:x16}, but {response.Sender.Name} belongs to cluster "
                + $"{offered:x16}. Check the seed nodes or the member list. After a restore, set the new id."));
            return;
        }

        _adopted = response;
        _effects.Add(InitialMembership.Append(response));
    }

    private void Respond(Hello hello)
    {
        _rejoin?.Heard(hello.Sender);
        // Send only a committed configuration: an uncommitted member id may be reassigned to another directory.
        if (_node is not null && (Configuration is null || _node.ConfigurationIndex > _node.Commit))
        {
            return;
        }

        if (_node is not null
            && hello.Sender.IsBlank
            && Configuration!.Find(hello.Sender.BirthId) is null
            && hello.Sender.SupportedVersion >= Configuration.Version)
        {
            MemberChanges.Bind(hello.Sender, _node, Configuration);
            _changes.Replace(hello.Sender, _node, Configuration, _now);
            if (_node.ConfigurationIndex > _node.Commit)
            {
                // The change was just proposed, and must not be sent before it is committed either.
                return;
            }
        }

        var sender = new MemberId(hello.Sender.MemberId);
        if (_node is not null && hello.Sender.ClusterId == _identity.ClusterId
            && !_node.Configuration.IsMember(sender))
        {
            // Notify it as a removed candidate is notified (R5).
            var removed = new MemberRemoved(_node.Id, sender, _node.Term, _node.ConfigurationIndex);
            Emit(new SendEffect(hello.Sender.RaftAddress, Frame(removed)));
        }

        HelloResponse response = _node is null
            ? new HelloResponse(_identity, null, _membership.Objection(hello, _identity))
            : Admission.Respond(hello.Sender, _identity, Configuration!, _node.Role == Role.Leader, OtherLeader());
        Emit(new SendEffect(hello.Sender.RaftAddress, response with
        {
            ConfigurationIndex = _node?.ConfigurationIndex ?? default,
            Settings = _settings.Own,
            GreetedBirthId = hello.Sender.BirthId,
            GreetedMemberId = hello.Sender.MemberId,
        }));
    }

    private string OtherLeader() =>
        _node is { Role: not Role.Leader } node ? Configuration?.Find(node.Leader)?.RaftAddress ?? "" : "";

    private void TakeResponse(HelloResponse response)
    {
        if (!SharesHistory(response.Sender, response.History)
            || _membership.Take(response, State, _now) is not { } verdict)
        {
            return;
        }

        _versions.Heard(response.Sender, Configuration, _now);
        RememberIfLost(response.Sender);
        _rejoin?.Heard(response);
        if (verdict.Warning is not null)
        {
            Emit(new NoticeEffect(NoticeKind.Membership, true, verdict.Warning));
        }

        // A known removal is recorded first, and then stops the node.
        if (verdict.Stop is not null && _retirement.Step is null)
        {
            Emit(new StopEffect(verdict.Stop));
        }
        else if (verdict.Adopts && _node is null && _adopted is null)
        {
            Adopt(response);
        }
        else
        {
            TryCreateCluster();
        }
    }
}
