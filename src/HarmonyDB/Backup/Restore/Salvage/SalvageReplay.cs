using Google.Protobuf;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Storage.Log;

namespace HarmonyDB.DataFolder;

/// <summary>Applies what is left of a log to a repaired store, committed or not.</summary>
internal sealed class SalvageReplay(DraftStore draft, Doubts doubts, LogRemains log)
{
    /// <param name="mark">The last entry in the store; null if that is unknown.</param>
    /// <param name="progress">Gets the share that is done.</param>
    public void Run(ulong? mark, Action<double> progress)
    {
        ulong first = mark ?? GuessMark();
        draft.Write.Mark = first;
        draft.Commit();
        var keyspace = new KeyspaceStateMachine(draft.Store);
        var tracker = new DoubtTracker(draft, doubts);
        if (mark is null)
        {
            Lose("The store does not say which entries of the log it has.");
        }
        else if (log.SuspectIndex > first)
        {
            Lose($"A damaged part of the log may have replaced entries up to {log.SuspectIndex}.");
        }

        foreach (LogEntry entry in log.After(first))
        {
            draft.Token.ThrowIfCancellationRequested();
            SkipThrough(entry.Index - 1);
            Apply(entry, keyspace, tracker);
            progress((double)(entry.Index - first) / (log.LastIndex - first));
        }

        SkipThrough(log.LastIndex);
        if (!log.HasEnd || log.LastIndex < first)
        {
            Lose($"The end of the log is damaged or missing. Any writes after entry {keyspace.AppliedIndex} are lost.");
        }

        void SkipThrough(ulong index)
        {
            if (index > keyspace.AppliedIndex)
            {
                Lose($"The entries {keyspace.AppliedIndex + 1} to {index} of the log are lost, with what they wrote.");

                // One of them may have raised the version.
                draft.WriteState(keyspace.State with { ClusterVersion = ClusterVersion.Newest });
                draft.Write.Mark = index;
                draft.Commit();
                keyspace = new KeyspaceStateMachine(draft.Store);
            }
        }

        void Lose(string cause)
        {
            doubts.AddEverything(cause);
            doubts.SureRevision ??= keyspace.Revision;
            draft.Sessions.Holes.Add(RangeSet.All);
            draft.Leases.Holes.Add(RangeSet.All);
        }
    }

    private void Apply(LogEntry entry, KeyspaceStateMachine keyspace, DoubtTracker tracker)
    {
        ReadOnlyMemory<byte> payload = entry.Payload;
        if (entry.Kind == (byte)EntryKind.Command && (doubts.Any || draft.Sessions.Holes.Any))
        {
            CommandBatch commands = CommandBatchDecoder.Decode(entry.Index, payload);
            tracker.Prepare(commands.Commands, keyspace);
            payload = commands.ToByteArray();
            draft.Commit();
        }

        using ApplyBatch batch = keyspace.BeginApply();
        batch.AreResultsAwaited = false;
        batch.SkipsReads = doubts.LacksHistory;
        switch ((EntryKind)entry.Kind)
        {
            case EntryKind.Command:
                batch.Apply(entry.Index, payload);
                break;
            case EntryKind.Configuration:
                batch.ApplyConfiguration(entry.Index, payload.Span);
                break;
            default:
                batch.Skip(entry.Index);
                break;
        }

        batch.Commit();
    }

    // The store has the last entry that a session has used, and the one that wrote its newest key.
    private ulong GuessMark()
    {
        ulong mark = draft.Sessions.Records().Select(session => SessionRecord.Read(session.Value).LastUsed)
            .Append(log.FirstIndex - 1).Max();
        (byte[]? key, byte[]? stored) = draft.Latest.Records().DefaultIfEmpty()
            .MaxBy(record => record.Key is null ? 0 : KeyRecord.ReadLatest(record.Value).ModRevision);
        return Math.Max(mark, log.After(0).FirstOrDefault(entry => entry.Kind == (byte)EntryKind.Command
            && CommandBatchDecoder.Decode(entry.Index, entry.Payload).Commands.SelectMany(DoubtTracker.OperationsOf)
                .Any(operation => operation.Put is { } put && put.Key.Span.SequenceEqual(key)
                    && put.Value.Span.SequenceEqual(KeyRecord.ReadLatest(stored).Value))).Index);
    }
}
