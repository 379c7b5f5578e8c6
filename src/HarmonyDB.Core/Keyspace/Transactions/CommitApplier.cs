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
        result.Commit = streams.Check(commit);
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

            Write(txn, keys);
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

    private static void Write(TxnCommand txn, KeyspaceWriter keys)
    {
        for (int i = 0; i < txn.Success.Count; i++)
        {
            switch (txn.Success[i])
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
}
