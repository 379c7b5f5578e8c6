using HarmonyDB.Client;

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
    public static bool FitsOnFullDisk(Command command) => !AddsData(command) || IsPrivileged(command);

    /// <summary>Whether a command adds data, and yet a full store could not be emptied without it.</summary>
    public static bool IsPrivileged(Command command) => ClassOf(command) != WorkClass.None;

    /// <summary>What a command is for.</summary>
    /// <remarks>Earlier releases and etcd's protocol carry no class, so the collections' layout supplies it.</remarks>
    public static WorkClass ClassOf(Command command)
    {
        if (OperationTable.PartsOf(command) is not { Txn: { } txn } parts)
        {
            return WorkClass.None;
        }

        // One of the transactions that share a commit must not admit the others.
        if (command.WorkClass != 0 || command.Commit is { IsShared: true })
        {
            return (WorkClass)command.WorkClass;
        }

        return CollectionLayout.ClassOf(
            from operation in Operations(txn)
            let key = operation.Put?.Key ?? operation.DeleteRange?.Key
            where key is not null
            select (key.Memory, operation.Put is not null),
            addsEvents: parts.Streams.Count > 0);
    }

    /// <summary>Whether an encoded <see cref="CommandBatch"/> has commands, and a full disk takes them all.</summary>
    public static bool FitsOnFullDisk(ReadOnlySpan<byte> batch) =>
        TryParse(batch)?.Commands is { Count: > 0 } commands && commands.All(FitsOnFullDisk);

    /// <summary>Whether an encoded <see cref="CommandBatch"/> begins a compaction.</summary>
    public static bool Compacts(ReadOnlySpan<byte> batch) =>
        TryParse(batch)?.Commands.Any(command => command.Compact is { SweepOnly: false }) == true;

    /// <summary>The deletes that a command can run, in any branch.</summary>
    public static IEnumerable<DeleteRangeCommand> Deletes(Command command) => OperationTable.PartsOf(command) switch
    {
        { Txn: { } txn } => Operations(txn).Select(operation => operation.DeleteRange).OfType<DeleteRangeCommand>(),
        { DeleteRange: { } delete } => [delete],
        _ => [],
    };

    /// <summary>The operations of a transaction and of those inside it, in any branch.</summary>
    public static IEnumerable<OperationCommand> Operations(TxnCommand txn) => txn.IsEncoded
        ? Operations(txn.Decode())
        : txn.Success.Concat(txn.Failure)
            .SelectMany(operation => operation.Txn is { } inner ? Operations(inner) : [operation]);

    private static CommandBatch? TryParse(ReadOnlySpan<byte> batch)
    {
        try
        {
            return WireParser.Parse(CommandBatch.Parser, batch);
        }
        catch (MalformedMessageException)
        {
            return null;
        }
    }
}
