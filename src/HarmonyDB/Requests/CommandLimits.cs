using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;

namespace HarmonyDB.Requests;

/// <summary>
/// The limits that a command must meet to enter the log. The receiving node and the leader apply the same ones.
/// </summary>
internal static class CommandLimits
{
    private const int BatchCommandsMaximum = 65536;

    private static readonly MessageParser<CommandBatch> Parser = CommandBatch.Parser.WithDiscardUnknownFields(true);

    /// <summary>
    /// What is wrong with a peer's batch; null if it is valid. An accepted batch enters every member's log, and no
    /// member can get past an entry that it cannot apply.
    /// </summary>
    public static string? BatchProblem(
        ReadOnlyMemory<byte> payload, LimitSettings limits, int clusterVersion = ClusterVersion.Newest)
    {
        if (clusterVersion >= ClusterVersion.V3 && payload.Length <= limits.RequestBytesMaximum
            && AppendFastPath.Count(payload.Span) is > 0 and <= BatchCommandsMaximum)
        {
            return null;
        }

        CommandBatch batch;
        try
        {
            batch = BulkFields.StreamData.Parse(payload, static bytes => WireParser.Parse(Parser, bytes));
        }
        catch (MalformedMessageException e)
        {
            return e.Message;
        }

        // Reject fields that this version would drop. Every member would stop at an entry that it does not fully
        // understand, again at each start.
        if (batch.CalculateSize() != payload.Length)
        {
            return $"Of its {payload.Length} bytes this version understands {batch.CalculateSize()}.";
        }

        if (batch.Commands.Count is 0 or > BatchCommandsMaximum)
        {
            return $"It has {batch.Commands.Count} commands.";
        }

        if (!batch.Commands.All(c => ClusterVersion.Allows(clusterVersion, c)))
        {
            return $"It needs a newer cluster version than {clusterVersion}.";
        }

        return batch.Commands.Select(c => Problem(c, limits)?.Message).FirstOrDefault(p => p is not null);
    }

    /// <summary>
    /// What is wrong with a command; null if it is valid. Lease checkpoints, session expiries and hash checks are
    /// rejected, since only a leader may propose them.
    /// </summary>
    public static InvalidRequestException? Problem(Command command, LimitSettings limits)
    {
        if (command.Session is { } session && SessionRules.Problem(session, command.OperationCase) is { } problem)
        {
            return new InvalidRequestException(InvalidRequestReason.Malformed, $"A command {problem}.");
        }

        if (command.OperationCase is Command.OperationOneofCase.LeaseGrant or Command.OperationOneofCase.LeaseRevoke)
        {
            return LeaseProblem(command);
        }

        // The session's fields, the two bytes that mark a network client and the class do not count as the client's.
        int bytes = command.CalculateSize() - (command.Session?.CalculateSize() + 2 ?? 0)
            - (command.Caller is null ? 0 : 2) - (command.WorkClass == 0 ? 0 : 3);
        if (bytes > limits.RequestBytesMaximum)
        {
            return new InvalidRequestException(
                InvalidRequestReason.RequestTooLarge,
                $"The request has {bytes} bytes; at most {limits.RequestBytesMaximum} are allowed "
                    + $"(harmony.limits.max-request-bytes).");
        }

        return command.OperationCase switch
        {
            Command.OperationOneofCase.Compact or Command.OperationOneofCase.SessionRegister
                or Command.OperationOneofCase.HashReport or Command.OperationOneofCase.Mark => null,
            Command.OperationOneofCase.Alarm => AlarmProblem(command.Alarm),
            Command.OperationOneofCase.Put =>
                KeyProblem(command.Put.Key, isPut: true, limits) ?? RuleProblem(TxnRules.Problem(command.Put)),
            Command.OperationOneofCase.DeleteRange => KeyProblem(command.DeleteRange.Key, isPut: false, limits),
            Command.OperationOneofCase.Txn => TxnProblem(command.Txn, limits),
            Command.OperationOneofCase.Stream => LayoutProblem(StreamLayout.Problem(command.Stream)),
            Command.OperationOneofCase.Commit => LayoutProblem(CommitLayout.Problem(command.Commit))
                ?? (command.Commit.Txn is { } keys ? TxnProblem(keys, limits, command.Commit.IsShared) : null),
            Command.OperationOneofCase.Auth => LayoutProblem(AuthLayout.Problem(command.Auth)),
            _ => new InvalidRequestException(InvalidRequestReason.Malformed, "The command has no operation."),
        };
    }

    private static InvalidRequestException? AlarmProblem(AlarmCommand alarm) =>
        Enum.IsDefined((AlarmKind)alarm.Kind)
            ? null
            : new InvalidRequestException(InvalidRequestReason.Malformed, $"Unknown alarm: {alarm.Kind}.");

    private static InvalidRequestException? LayoutProblem(string? problem) => problem is null
        ? null
        : new InvalidRequestException(InvalidRequestReason.Malformed, $"The request has {problem}.");

    // Only what is put is stored. A range may begin and end at the longest key with a zero byte after it.
    private static InvalidRequestException? KeyProblem(ByteString key, bool isPut, LimitSettings limits)
    {
        if (key.IsEmpty)
        {
            return new InvalidRequestException(
                InvalidRequestReason.EmptyKey, "The key is empty; it must have at least 1 byte.");
        }

        if (isPut && key.Length > limits.KeyBytesMaximum)
        {
            return new InvalidRequestException(
                InvalidRequestReason.KeyTooLarge,
                $"The key has {key.Length} bytes; at most {limits.KeyBytesMaximum} are allowed "
                    + $"(harmony.limits.max-key-bytes).");
        }

        return null;
    }

    private static InvalidRequestException? TxnProblem(TxnCommand txn, LimitSettings limits, bool hasSteps = false)
    {
        if (TxnRules.IsTooDeep(txn))
        {
            return new InvalidRequestException(InvalidRequestReason.Malformed,
                $"More than {TxnRules.LevelsMaximum} transactions are nested.");
        }

        int operations = TxnRules.Operations(txn);
        if (operations > limits.TxnOperationsMaximum)
        {
            return new InvalidRequestException(
                InvalidRequestReason.TooManyOperations,
                $"The transaction has {operations} operations or comparisons; at most {limits.TxnOperationsMaximum} "
                    + $"are allowed (harmony.limits.max-txn-operations).");
        }

        ByteString? invalidKey = TxnRules.InvalidKey(txn, limits.KeyBytesMaximum);
        if (invalidKey is not null && KeyProblem(invalidKey, isPut: true, limits) is { } keyProblem)
        {
            return keyProblem;
        }

        if (RuleProblem(TxnRules.Problem(txn)) is { } ruleProblem)
        {
            return ruleProblem;
        }

        if (!hasSteps && TxnWrites.AnyTwice(txn))
        {
            return new InvalidRequestException(
                InvalidRequestReason.DuplicateKey, "The transaction would put a key twice, or put it and delete it.");
        }

        return null;
    }

    private static InvalidRequestException? RuleProblem(TxnRuleProblem? problem) => problem switch
    {
        null => null,
        TxnRuleProblem.ValueProvided => new(InvalidRequestReason.ValueProvided,
            "The put has both a value and ignore_value."),
        TxnRuleProblem.LeaseProvided => new(InvalidRequestReason.LeaseProvided,
            "The put has both a lease and ignore_lease."),
        TxnRuleProblem.InvalidSortOption => new(InvalidRequestReason.InvalidSortOption,
            "The sort order or the sort target is invalid."),
        _ => new(InvalidRequestReason.Malformed, "The transaction has an invalid comparison or operation."),
    };

    private static InvalidRequestException? LeaseProblem(Command command)
    {
        if (command.OperationCase == Command.OperationOneofCase.LeaseRevoke)
        {
            return command.LeaseRevoke.Id == 0 ? new InvalidRequestException(InvalidRequestReason.Malformed,
                "A lease id cannot be 0.") : null;
        }

        LeaseGrantCommand grant = command.LeaseGrant;
        return grant.Id != 0 && grant.TimeToLive is >= 1 and <= KeyspaceLayout.LeaseSecondsMax
            ? null
            : new InvalidRequestException(InvalidRequestReason.Malformed,
                $"Lease {grant.Id:x} has an invalid TTL of {grant.TimeToLive} s.");
    }
}
