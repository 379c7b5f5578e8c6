using Akka.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using Microsoft.Extensions.DependencyInjection;

namespace HarmonyDB.Compatibility;

/// <summary>Streams and persistent actors.</summary>
internal sealed class JournalRows() : AkkaRowSet("0.2.0")
{
    private IEventStreams Streams => Db.Streams("plain");

    public override void AddServices(IServiceCollection services, NodeSettings node, RowSet[] sets)
    {
        services.AddHealthChecks();
        services.AddAkka("library", akka =>
        {
            akka.WithHarmonyDb(db =>
            {
                db.DataDirectory = node.Directory;
                db.Hocon = "log.segment-bytes = 4MiB, limits.request-timeout = 30s";
            });
            foreach (AkkaRowSet set in sets.OfType<AkkaRowSet>())
            {
                set.Configure(akka);
            }

            return akka;
        });
    }

    public override void Configure(AkkaConfigurationBuilder akka) => akka.WithHarmonyPersistence();

    public override IEnumerable<Row> Rows()
    {
        yield return new("stream/read", () => AppendAsync("a"), () => ReadAsync(new() { Stream = "a" }));
        yield return new("stream/tag", () => AppendAsync("b"), () => ReadAsync(new() { Tag = "second-of-b" }));
        yield return new("stream/conflict", () => AppendAsync("c"), async () =>
        {
            AppendResult result = await Streams.AppendAsync(new("c", [new(2, Bytes("other"))]));
            return (result.Succeeded, result.HighestSequenceNumber);
        });
        yield return new("stream/delete", () => AppendAsync("d"), async () =>
        {
            await Streams.DeleteAsync("d", through: 1);
            StreamInfo stream = await Streams.GetAsync("d");
            return (stream.HighestSequenceNumber, stream.DeletedThrough, await ReadAsync(new() { Stream = "d" }));
        });
        yield return new("stream/snapshot", () => Streams.SaveSnapshotAsync("e", new(4, 5, Bytes("s"))), async () =>
        {
            StreamSnapshot snapshot = (await Streams.LoadSnapshotAsync("e", new()))!;
            return (snapshot.SequenceNumber, snapshot.Timestamp, Text(snapshot.Data));
        });

        yield return Recovery("events", "naïve", 3, 4L, new FinePaid("Ines", 2.50m, DayOfWeek.Friday));
        yield return Recovery("snapshot", "before", DiaryCommand.SnapshotAndDelete, "after");
        yield return Recovery("all-deleted", "before", DiaryCommand.SnapshotAndDelete);
        yield return new("actor/continues", () => AskDiaryAsync("continues", "first"), async () =>
        {
            long highest = (await Db.Streams().GetAsync("continues")).HighestSequenceNumber;
            return (highest > 0, (long?)await AskDiaryAsync("continues", "next") - highest);
        });
    }

    private Row Recovery(string name, params object[] commands) =>
        new($"actor/{name}", () => AskDiaryAsync(name, commands), () => AskDiaryAsync(name, DiaryCommand.Read));

    private Task<AppendResult> AppendAsync(string stream) => Streams.AppendAsync(
        new(stream, [new(1, Bytes("one")), new(2, Bytes("two")) { Tags = [$"second-of-{stream}"] }]));

    private async Task<object?> ReadAsync(EventQuery query) => await Streams.ReadAsync(query).SelectMany(page => page)
        .Select(e => $"{e.Stream} {e.SequenceNumber} {Text(e.Data)} {string.Join(',', e.Tags)}").ToListAsync();

    internal sealed record FinePaid(string Reader, decimal Amount, DayOfWeek Day);
}
