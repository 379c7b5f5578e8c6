using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Simulation;

/// <summary>
/// The configurations that are in force, or may come to be: the last one that was agreed on, and each one after it that
/// any core ever went by and that no other entry was committed in place of. Where it is now (in the memory of a leader
/// whose disk stalls, on a disk, in a message) does not matter.
/// </summary>
/// <param name="committed">What was agreed on.</param>
internal sealed class OpenConfigurations(CommittedLog committed)
{
    private readonly List<(LogIndex Index, Term Term, ClusterConfiguration Configuration)> _proposed = [];

    /// <summary>A core goes by the one that it has now.</summary>
    public void Seen(RaftNode raft)
    {
        LogIndex index = raft.ConfigurationIndex;
        if (index > Since && raft.Log.TryTermAt(index, out Term term)
            && !_proposed.Exists(c => c.Index == index && c.Term == term))
        {
            _proposed.Add((index, term, ClusterConfiguration.Parse(raft.Configuration.Payload.Span)));
        }
    }

    /// <summary>All of them.</summary>
    public IReadOnlyList<ClusterConfiguration> List() => ListThrough(new LogIndex(ulong.MaxValue));

    /// <summary>The agreed one, and the later ones up to an index.</summary>
    public IReadOnlyList<ClusterConfiguration> ListThrough(LogIndex last)
    {
        _proposed.RemoveAll(c => c.Index <= Since || IsReplaced(c.Index, c.Term));
        IEnumerable<ClusterConfiguration> proposed = _proposed.Where(c => c.Index <= last).Select(c => c.Configuration);
        return
        [
            .. committed.Configurations is [.., (_, ClusterConfiguration newest)] ? proposed.Prepend(newest) : proposed,
        ];
    }

    private LogIndex Since => committed.Configurations is [.., (LogIndex index, _)] ? index : LogIndex.Zero;

    private bool IsReplaced(LogIndex index, Term term) =>
        index.Value <= (ulong)committed.Entries.Count && committed.Entries[(int)index.Value - 1].Term != term;
}
