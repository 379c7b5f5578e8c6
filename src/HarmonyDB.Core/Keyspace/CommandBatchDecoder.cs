using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Decodes a committed entry strictly: it rejects anything that no node would propose. <c>CommandLimits</c> defines
/// what may be proposed.
/// </summary>
internal static class CommandBatchDecoder
{
    private static readonly MessageParser<CommandBatch> Parser = CommandBatch.Parser.WithDiscardUnknownFields(true);

    /// <summary>The commands of an entry.</summary>
    /// <param name="index">Its index in the log, for the exception.</param>
    /// <param name="payload">Its data, which the commands may refer to.</param>
    /// <param name="clusterVersion">The cluster version that the entry is applied at.</param>
    /// <exception cref="KeyspaceCorruptException">
    /// The entry cannot be read in full by this version, or has a command that no node would propose.
    /// </exception>
    public static CommandBatch Decode(
        ulong index, ReadOnlyMemory<byte> payload, int clusterVersion = ClusterVersion.Newest)
    {
        CommandBatch batch;
        try
        {
            batch = BulkFields.StreamData.Parse(payload, static bytes => WireParser.ParseStored(Parser, bytes));
        }
        catch (MalformedMessageException e)
        {
            throw new KeyspaceCorruptException($"Log entry {index} is not a batch of commands.", e);
        }

        // Unknown fields were dropped above. Applying the rest would diverge from the nodes that understand them.
        if (batch.CalculateSize() != payload.Length)
        {
            throw new KeyspaceCorruptException(
                $"Log entry {index} has {payload.Length} bytes, "
                + $"of which this version understands {batch.CalculateSize()}. "
                + "If a newer release of HarmonyDB wrote it, start this node with that release.");
        }

        foreach (var command in batch.Commands)
        {
            string? tooNew = !ClusterVersion.Allows(clusterVersion, command)
                ? $"that cluster version {clusterVersion} does not have"
                : null;
            if ((tooNew ?? Problem(command)) is { } problem)
            {
                throw new KeyspaceCorruptException($"Log entry {index} has a command {problem}.");
            }
        }

        return batch;
    }

    // What no node would propose; null when nothing is wrong.
    private static string? Problem(Command command)
    {
        if (command.Session is { } session && SessionRules.Problem(session, command.OperationCase) is { } problem)
        {
            return problem;
        }

        switch (command.OperationCase)
        {
            case Command.OperationOneofCase.Put:
                return command.Put.Key.Length is 0 or > KeyspaceLayout.KeyBytesMax
                    ? $"with a key of {command.Put.Key.Length} bytes"
                    : Problem(TxnRules.Problem(command.Put));
            case Command.OperationOneofCase.DeleteRange:
                return command.DeleteRange.Key.IsEmpty ? "with a key of 0 bytes" : null;
            case Command.OperationOneofCase.Txn:
                return Problem(command.Txn);
            case Command.OperationOneofCase.Commit when CommitLayout.Problem(command.Commit) is { } malformed:
                return $"with {malformed}";
            case Command.OperationOneofCase.Commit:
                return command.Commit.Txn is { } keys ? Problem(keys, command.Commit.IsShared) : null;
            case Command.OperationOneofCase.Compact:
                return null;
            case Command.OperationOneofCase.LeaseGrant:
                var grant = command.LeaseGrant;
                return grant.Id == 0 || grant.TimeToLive is < 1 or > KeyspaceLayout.LeaseSecondsMax
                    ? $"that grants lease {grant.Id:x} for {grant.TimeToLive} s"
                    : null;
            case Command.OperationOneofCase.LeaseRevoke:
                return command.LeaseRevoke.Id == 0 ? "that revokes no lease" : null;
            case Command.OperationOneofCase.LeaseCheckpoint:
                return command.LeaseCheckpoint.Leases.Any(l => l.Id == 0 || l.Remaining < 0)
                    ? "with an impossible checkpoint"
                    : null;
            case Command.OperationOneofCase.SessionRegister or Command.OperationOneofCase.SessionExpire:
            case Command.OperationOneofCase.HashCheck or Command.OperationOneofCase.HashReport:
            case Command.OperationOneofCase.Mark:
                return null;
            case Command.OperationOneofCase.Stream:
                return StreamLayout.Problem(command.Stream) is { } wrong ? $"with {wrong}" : null;
            case Command.OperationOneofCase.Auth:
                return AuthLayout.Problem(command.Auth) is { } invalid ? $"with {invalid}" : null;
            case Command.OperationOneofCase.Alarm:
                return Enum.IsDefined((AlarmKind)command.Alarm.Kind) ? null : $"with alarm {command.Alarm.Kind}";
            default:
                return "without an operation";
        }
    }

    private static string? Problem(TxnCommand txn, bool hasSteps = false)
    {
        if (TxnRules.InvalidKey(txn, KeyspaceLayout.KeyBytesMax) is { } key)
        {
            return $"with a key of {key.Length} bytes";
        }

        return !hasSteps && TxnWrites.AnyTwice(txn) ? "that writes a key twice" : Problem(TxnRules.Problem(txn));
    }

    private static string? Problem(TxnRuleProblem? problem) => problem is null ? null :
        $"with an invalid operation: {problem}";
}
