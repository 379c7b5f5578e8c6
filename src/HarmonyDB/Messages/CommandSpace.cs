namespace HarmonyDB.Messages;

/// <summary>
/// Distinguishes the commands that add data from the rest. Only the former are rejected on a full disk or under a
/// NOSPACE alarm: the others free space, or keep the cluster running.
/// </summary>
internal static class CommandSpace
{
    /// <summary>Whether a command can add a key, a lease, an event or a snapshot.</summary>
    public static bool AddsData(Command command) => OperationTable.RuleOf(command).Effect == DataEffect.Adds;

    /// <summary>Whether a full disk takes a command, as far as it has room left.</summary>
    public static bool FitsOnFullDisk(Command command) => !AddsData(command) || QueueWork.Includes(command);

    /// <summary>Whether an encoded <see cref="CommandBatch"/> has commands, and a full disk takes them all.</summary>
    public static bool FitsOnFullDisk(ReadOnlySpan<byte> batch)
    {
        try
        {
            return WireParser.Parse(CommandBatch.Parser, batch).Commands is { Count: > 0 } commands
                && commands.All(FitsOnFullDisk);
        }
        catch (MalformedMessageException)
        {
            return false;
        }
    }

    /// <summary>The deletes that a command can run, in any branch.</summary>
    public static IEnumerable<DeleteRangeCommand> Deletes(Command command) =>
        command.Txn is { } txn ? Operations(txn).Select(operation => operation.DeleteRange).OfType<DeleteRangeCommand>()
        : command.DeleteRange is { } delete ? [delete]
        : [];

    /// <summary>The operations of a transaction and of those inside it, in any branch.</summary>
    public static IEnumerable<OperationCommand> Operations(TxnCommand txn) => txn.Success.Concat(txn.Failure)
        .SelectMany(operation => operation.Txn is { } inner ? Operations(inner) : [operation]);
}
