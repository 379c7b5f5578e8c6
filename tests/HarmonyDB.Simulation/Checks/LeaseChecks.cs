using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;

namespace HarmonyDB.Simulation;

/// <summary>Compares what each holder of a read lease would return with the committed state, at every step.</summary>
/// <param name="simulation">The simulation.</param>
/// <param name="entryAt">Finds an entry that any node has written, by its index and term.</param>
internal sealed class LeaseChecks(ClusterSimulation simulation, Func<LogIndex, Term, Entry?> entryAt)
{
    private readonly Dictionary<LogIndex, ByteString[]> _committedKeys = [];

    /// <summary>Checks a node against the last entry that is committed anywhere.</summary>
    public void Check(SimulatedNode node, LogIndex commit, Term term)
    {
        TimeSpan now = node.Clock.At(simulation.Now);
        if (node.Replica?.ReadLease is not { } view || now >= view.Lease.Until)
        {
            return;
        }

        RaftLog log = node.Raft!.Log;
        bool hasEntry = commit <= view.Lease.Through && (log.Matches(commit, term) || log.FirstIndex > commit);
        ClusterChecks.Require(hasEntry, node, $"it has a read lease without the committed entry {commit}");

        ulong applied = node.Files!.Keyspace.AppliedIndex;
        foreach (ByteString key in applied < commit.Value ? KeysOf(commit, term) : [])
        {
            bool isStale = view.Judge(new ReadScope(ReadExtent.Keys, key.Memory), applied, now) == LeaseVerdict.Local
                || view.Judge(ReadScope.Revision, applied, now) == LeaseVerdict.Local;
            ClusterChecks.Require(!isStale, node, $"it would read a key without the committed entry {commit}");
        }
    }

    private ByteString[] KeysOf(LogIndex index, Term term) =>
        _committedKeys.GetValueOrDefault(index) ?? (_committedKeys[index] =
            entryAt(index, term) is not { Kind: EntryKind.Command } entry ? [] :
            [
                .. CommandBatch.Parser.ParseFrom(entry.Payload.Span).Commands
                    .Select(command => command.Put?.Key ?? command.DeleteRange?.Key).OfType<ByteString>(),
            ]);
}
