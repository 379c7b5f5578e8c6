using System.CommandLine;
using System.Globalization;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Output;
using HarmonyDB.Collections;

namespace HarmonyDB.Cli.Commands.Collections;

/// <summary><c>harmony collections held</c>: shows which keys of an ordered queue do not go on, and why.</summary>
internal sealed class CollectionsHeldCommand(CommandHost host, GlobalOptions globals)
    : CollectionsCommand(host, globals)
{
    private const int MaxRows = 100;

    private readonly Argument<string> _name = new("NAME") { Description = "The ordered queue." };

    /// <inheritdoc/>
    public override string[] Examples => ["harmony collections held mail", "harmony collections held mail -w json"];

    /// <inheritdoc/>
    public override string Notes =>
        "A key is held while its first item, ID, is a dead letter, is being retried, or is delayed. WAITING counts the "
        + "items behind it, and UNTIL is when it can next be claimed. An item that was claimed with ReceiveAsync also "
        + $"shows as a retry. The table has up to {MaxRows} keys: dead letters first, then by WAITING. -w json prints "
        + "all.";

    protected override Command DescribeOwn() =>
        new("held", "List the held keys of an ordered queue, and what waits behind them.") { _name };

    protected override async Task RunAsync(
        CollectionInspector inspector, ParseResult arguments, CancellationToken cancellationToken)
    {
        string name = arguments.GetRequiredValue(_name);
        IAsyncEnumerable<HeldKey> all = inspector.HeldKeysAsync(name, cancellationToken);
        if (!IsJson(arguments))
        {
            await WriteTableAsync(name, all);
            return;
        }

        await foreach (HeldKey held in all)
        {
            Host.Terminal.WriteLine(held.ToJson().ToJsonString());
        }
    }

    private static string[] Row(HeldKey held) =>
    [
        held.Key, HeldKey.NameOf(held.Reason).Replace('_', ' '), ByteText.Number(held.Waiting), held.ItemId,
        held.Until?.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture) ?? "", held.Error ?? "",
    ];

    private async Task WriteTableAsync(string name, IAsyncEnumerable<HeldKey> all)
    {
        (long keys, long waiting) = (0, 0);
        List<HeldKey> shown = [];
        await foreach (HeldKey[] some in all.Chunk(MaxRows))
        {
            keys += some.Length;
            waiting += some.Sum(held => held.Waiting);
            shown =
            [
                .. shown.Concat(some)
                    .OrderByDescending(held => (held.Reason == HoldReason.DeadLetter, held.Waiting)).Take(MaxRows),
            ];
        }

        if (keys == 0)
        {
            Host.Terminal.WriteRemark("No key is held.");
            return;
        }

        Host.Terminal.WriteTable(["KEY", "REASON", ">WAITING", "ID", "UNTIL?", "ERROR?"], shown.Select(Row));
        Host.Terminal.WriteRemark($"{ByteText.Count(keys, "held key")}, with {ByteText.Count(waiting, "waiting item")}."
            + (keys > MaxRows ? $" The table has {MaxRows}; -w json prints all." : ""));
        if (shown[0].Reason == HoldReason.DeadLetter)
        {
            Host.Terminal.WriteRemark($"For a dead letter, run harmony collections requeue {name} ID, or discard.");
        }
    }
}
