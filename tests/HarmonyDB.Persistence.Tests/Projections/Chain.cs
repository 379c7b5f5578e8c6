using System.Security.Cryptography;
using System.Text;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>A hash over events in their order. It differs after any loss, repeat or reordering.</summary>
public sealed record Link(int Count, string Hash)
{
    public static Link None { get; } = new(0, "");

    public static Link Of(params IEnumerable<object> events) => events.Aggregate(None, (link, e) => link.Add(e));

    public Link Add(object e) =>
        new(Count + 1, Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes($"{Hash} {e}")), 0, 8));
}

/// <summary>Folds its events into one <see cref="Link"/>.</summary>
internal sealed class Chain(string name, int version = 1) : ReadModelProjection(name, version)
{
    private static readonly DictionaryDefinition<int, Link> Links = new("chain");

    /// <summary>Runs after the event's write.</summary>
    public Func<object, ICollectionScope, CancellationToken, Task>? Then { get; init; }

    public static async Task<Link> ReadAsync(ICollectionScope model) =>
        (await model.Open(Links).TryGetAsync(0)).Value ?? Link.None;

    public override async ValueTask HandleAsync(
        EventEnvelope envelope, ICollectionScope model, CancellationToken cancellationToken)
    {
        await model.Open(Links).SetAsync(0, (await ReadAsync(model)).Add(envelope.Event), null, cancellationToken);
        await (Then?.Invoke(envelope.Event, model, cancellationToken) ?? Task.CompletedTask);
    }

    /// <summary>Waits, and then compares each revision with the journal up to its checkpoint.</summary>
    /// <returns>The number of events in the read model.</returns>
    public async Task<int> CheckEveryRevisionAsync(Plugins plugins)
    {
        await new HarmonyProjections(plugins.System).WaitForAsync(Name);
        var query = Tag is null ? plugins.Queries.CurrentAllEvents() : plugins.Queries.CurrentEventsByTag(Tag);
        var expected = new Dictionary<long, Link> { [0] = Link.None };
        Link last = Link.None;
        foreach (EventEnvelope envelope in await query.RunWith(Sink.Seq<EventEnvelope>(), plugins.System))
        {
            last = expected[((Sequence)envelope.Offset).Value] = last.Add(envelope.Event);
        }

        long position = 0;
        Link link = Link.None;
        bool isDropping = false;
        foreach (IGrouping<long, WatchEvent> revision in await HistoryAsync(HarmonyDb.Connect(plugins.System)))
        {
            foreach ((WatchEventType type, KeyValue changed, _) in revision)
            {
                bool isPut = type == WatchEventType.Put;
                if (changed.Key.Span.SequenceEqual(Keys.Checkpoint))
                {
                    position = isPut ? ProjectionJson.DecodeCheckpoint(changed).Position : 0;
                }
                else if (changed.Key.Span.SequenceEqual(Keys.Dropping))
                {
                    isDropping = isPut;
                }
                else if (changed.Key.Span.StartsWith(Catalog.Of(Links).Keys.Entries))
                {
                    link = isPut ? Links.Codec.Decode(changed.Value.Span) : Link.None;
                }
            }

            Assert.True(isDropping || expected[position] == link, $"Revision {revision.Key}: {link} at {position}.");
        }

        Assert.Equal(last, link);
        return link.Count;
    }

    private async Task<IEnumerable<IGrouping<long, WatchEvent>>> HistoryAsync(IHarmonyDb database)
    {
        long end = (await database.GetAsync(Keys.Checkpoint))!.ModRevision;
        byte[] prefix = "/harmony/projections/"u8.ToArray();
        List<WatchEvent> events = [];
        await foreach (WatchResponse response in
            database.WatchAsync(new(prefix, RangeEnd.OfPrefix(prefix)) { StartRevision = 1 }))
        {
            events.AddRange(response.Events);
            if (!response.IsFragment && events.LastOrDefault()?.Revision >= end)
            {
                break;
            }
        }

        return events.GroupBy(change => change.Revision);
    }
}

/// <summary>An external projection whose methods are delegates.</summary>
internal sealed class External(string name, Func<ProjectionBatch, CancellationToken, Task> handle)
    : ExternalProjection(name)
{
    public Func<long?>? Position { get; init; }

    public Func<long, Task>? Restored { get; init; }

    public override Task HandleAsync(ProjectionBatch batch, CancellationToken cancellationToken) =>
        handle(batch, cancellationToken);

    public override Task<long?> LoadPositionAsync(CancellationToken cancellationToken) =>
        Task.FromResult(Position?.Invoke());

    public override Task OnRestoredAsync(long position, CancellationToken cancellationToken) =>
        Restored?.Invoke(position) ?? Task.CompletedTask;
}
