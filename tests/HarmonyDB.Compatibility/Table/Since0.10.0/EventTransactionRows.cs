using Akka.Persistence.Journal;
using HarmonyDB.Collections;
using HarmonyDB.Persistence;
using Microsoft.Extensions.DependencyInjection;
using static HarmonyDB.Compatibility.Samples;

namespace HarmonyDB.Compatibility;

/// <summary>Transactions that read and append events.</summary>
internal sealed class EventTransactionRows() : AkkaRowSet("0.10.0")
{
    private static readonly CounterDefinition Lent = new("lent");

    private HarmonyCollections Collections => Services.GetRequiredService<HarmonyCollections>();

    private HarmonyEvents Events => Services.GetRequiredService<HarmonyEvents>();

    public override IEnumerable<Row> Rows()
    {
        yield return new("commit/streams-and-collections", LendAsync, async () => (
            await AskDiaryAsync("lender", DiaryCommand.Read),
            await AskDiaryAsync("borrower", DiaryCommand.Read),
            await Collections.Open(Lent).GetAsync()));

        yield return new("commit/tags", TagAsync, async () => await Collections.TransactAsync(async scope =>
            (await Events.In(scope).ReadTaggedAsync(["novel", "signed"]))
            .Select(e => $"{e.PersistenceId} {e.SequenceNr} {Description.Of(e.Event)}").ToList()));

        yield return new("commit/rollback", () => Row.FailureOfAsync(AbortAsync), async () =>
            (await Db.Streams().GetAsync("aborted")).HighestSequenceNumber);

        yield return new("commit/bytes", () => AppendBytesAsync("door"), async () =>
            await Collections.TransactAsync(async scope => (await scope.Streams("doors").ReadAsync("door"))
                .Select(e => $"{e.SequenceNumber} {Text(e.Data)} {string.Join(',', e.Tags)}").ToList()));

        // Each transaction appends the highest number that it has read.
        yield return new("commit/concurrent", () => AppendBytesAsync("gate"), async () =>
        {
            long before = (await Db.Streams("doors").GetAsync("gate")).HighestSequenceNumber;
            long[] read = await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => AppendBytesAsync("gate")));
            return (before > 0, read.Select(highest => highest - before).Order());
        });
    }

    // The transaction continues a stream that an actor has begun.
    private async Task LendAsync()
    {
        await AskDiaryAsync("lender", "bought");
        await Collections.TransactAsync(async scope =>
        {
            await Events.In(scope).AppendAsync("lender", new Disc(74));
            await Events.In(scope).AppendAsync("borrower", Emma);
            await scope.Open(Lent).AddAsync((await Events.In(scope).ReadAsync("lender")).Count);
        });
    }

    private Task TagAsync() => Collections.TransactAsync(async scope =>
    {
        await Events.In(scope).AppendAsync("east-wing", new Tagged(Emma, ["novel"]));
        await Events.In(scope).AppendAsync("west-wing", "without a tag");
        await Events.In(scope)
            .AppendAsync("west-wing", new Tagged(new SignedBook("Kim", 368, "R. K."), ["novel", "signed"]));
    });

    private Task AbortAsync() => Collections.TransactAsync(async scope =>
    {
        await Events.In(scope).AppendAsync("aborted", Emma);
        throw new InvalidOperationException("The reader is barred.");
    });

    private Task<long> AppendBytesAsync(string stream) => Collections.TransactAsync(async scope =>
    {
        long highest = await scope.Streams("doors").GetHighestSequenceNumberAsync(stream);
        await scope.Streams("doors").AppendAsync(stream, Bytes($"after {highest}"), ["opened"]);
        return highest;
    });
}
