using HarmonyDB.Messages;
using static HarmonyDB.Messages.StreamResult.Types;

namespace HarmonyDB.Keyspace;

/// <summary>Applies a commit of keys and events: first every check, and then every write.</summary>
internal static class CommitApplier
{
    /// <summary>Applies a commit that has no <see cref="CommitLayout.Problem"/>, and fills in its result.</summary>
    public static void Apply(
        CommitCommand commit, KeyspaceWriter keys, EventStreamWriter streams, CommandResult result)
    {
        result.Commit = commit.UsesJournal ? streams.Check(commit) : new();
        if (result.Commit.Outcome != Outcome.Done)
        {
            return;
        }

        if (commit.Txn is { } txn)
        {
            if (!Holds(txn, keys.View))
            {
                result.Commit.Outcome = Outcome.GuardFailed;
                return;
            }

            result.Refusal = RefusalOf(txn, keys);
            if (result.Refusal != CommandRefusal.NotRefused)
            {
                result.Commit = null;
                return;
            }

            if (commit.IsShared)
            {
                WriteSteps(commit, keys);
            }
            else
            {
                Write(txn, keys);
            }
        }

        if (commit.WritesJournal)
        {
            result.Commit.Position = streams.Write(commit);
        }
    }

    // Large sets of comparisons are nested, and count like the others.
    private static bool Holds(TxnCommand txn, in KeyspaceView before)
    {
        for (int i = 0; i < txn.Compares.Count; i++)
        {
            if (!KeyComparison.Of(txn.Compares[i]).Holds(before))
            {
                return false;
            }
        }

        for (int i = 0; i < txn.Success.Count; i++)
        {
            if (txn.Success[i].Txn is { } inner && !Holds(inner, before))
            {
                return false;
            }
        }

        return true;
    }

    private static CommandRefusal RefusalOf(TxnCommand txn, KeyspaceWriter keys)
    {
        CommandRefusal refusal = CommandRefusal.NotRefused;
        for (int i = 0; i < txn.Success.Count && refusal == CommandRefusal.NotRefused; i++)
        {
            refusal = txn.Success[i] switch
            {
                { Put: { } put } => keys.Refusal(put),
                { Txn: { } inner } => RefusalOf(inner, keys),
                _ => refusal,
            };
        }

        return refusal;
    }

    // Each step has its own revision, so history and watches show it as a transaction of its own.
    private static void WriteSteps(CommitCommand commit, KeyspaceWriter keys)
    {
        OperationCommand[] writes = CommitLayout.WritesOf(commit);
        int next = 0;
        foreach (uint size in commit.Steps)
        {
            for (int end = next + (int)size; next < end; next++)
            {
                Write(writes[next], keys);
            }

            keys.EndCommand();
        }
    }

    private static void Write(TxnCommand txn, KeyspaceWriter keys)
    {
        for (int i = 0; i < txn.Success.Count; i++)
        {
            Write(txn.Success[i], keys);
        }
    }

    private static void Write(OperationCommand operation, KeyspaceWriter keys)
    {
        switch (operation)
        {
            case { Put: { } put }:
                keys.Put(put, previous: null);
                break;
            case { DeleteRange: { } delete }:
                keys.DeleteRange(RangeBounds.Of(delete.Key.Span, delete.RangeEnd.Span), null);
                break;
            case { Txn: { } inner }:
                Write(inner, keys);
                break;
        }
    }
}
