using System.Threading.Channels;
using Akka.Actor;
using Akka.Persistence.Query;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>A read model that ignores events. Unless a test sets a limit, no timer ends its deferral.</summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1001", Justification = "xunit calls DisposeAsync.")]
[Collection(nameof(DeferredCheckpointTests))]
public class DeferredCheckpointTests(ProjectionHost host) : IClassFixture<ProjectionHost>, IAsyncLifetime
{
    private const int Ignored = 20;

    private readonly Plugins _plugins = Plugins.Add(host.System);
    private readonly IHarmonyDb _database = HarmonyDb.Connect(host.System);
    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _aborted = new();
    private Selective _projection = null!;
    private ProjectionCatalog _catalog = null!;
    private Task _running = Task.CompletedTask;
    private long _written;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_stopping.CancelAsync(), _aborted.CancelAsync(), _running).WaitAsync(Plugins.Timeout);
        _stopping.Dispose();
        _aborted.Dispose();
    }

    [Fact]
    public async Task IgnoredEvents_CostThreeCommits_AndAWaitGetsTheRest()
    {
        await IgnoreAsync();
        await _catalog.SampleAsync(_projection.Keys, default);
        Assert.Equal(3, await PositionAsync());

        await WaitAsync();

        Assert.Equal(Ignored, await PositionAsync());
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Status_GetsTheDeferredPosition_AlsoWhileAHandlerHangs()
    {
        await IgnoreAsync();
        await HandleAsync("hangs");

        await Poll.UntilAsync("it is current", async () =>
            await _catalog.StatusAsync(_projection.Name, 1) is { Position: Ignored, Lag.Ticks: > 0 });
    }

    [Theory]
    [InlineData("writes", Ignored + 1)]
    [InlineData("fails", Ignored)]
    [Trait("Speed", "Slow")]
    public async Task WriteOrFailure_EndsTheDeferral(string last, long position)
    {
        await IgnoreAsync();

        await HandleAsync(last);

        await UntilCommittedAsync(position);
        Assert.Null(await _database.GetAsync(_projection.Keys.Deferred));
    }

    [Fact]
    public async Task GracefulStop_CommitsTheDeferredPosition()
    {
        await IgnoreAsync();

        await Task.WhenAll(_stopping.CancelAsync(), _running).WaitAsync(Plugins.Timeout);

        Assert.Equal(Ignored, await PositionAsync());
    }

    // Releases before 0.6.0 only watch the checkpoint.
    [Fact]
    public async Task Deferral_EndsWithoutARequest()
    {
        await IgnoreAsync(TimeSpan.FromMilliseconds(50));

        await UntilCommittedAsync(Ignored);
    }

    private async Task IgnoreAsync(TimeSpan? maxDeferral = null)
    {
        _projection = new Selective(_plugins.Identifier) { JournalPluginId = _plugins.JournalId };
        var journal = PluginSettings.From(host.System, _plugins.JournalId);
        var context = new ProjectionContext((ExtendedActorSystem)host.System, new(_projection), journal, _database)
        {
            MaxDeferral = maxDeferral ?? Timeout.InfiniteTimeSpan,
        };
        var balancer = new ProjectionBalancer(_database, new OwnerLease(_database, _aborted.Token));
        _catalog = context.Catalog;
        _running = new ProjectionRunner(context, balancer).RunAsync(_stopping.Token, _aborted.Token);
        await Poll.UntilAsync("it has caught up", async () =>
            (await _catalog.StatusAsync(_projection.Name, 1)).State == ProjectionState.Running);
        while (_written < Ignored)
        {
            await HandleAsync("ignored");
        }
    }

    // Each event is a batch of its own.
    private async Task HandleAsync(string text)
    {
        await _plugins.WriteAsync("a", ++_written, text);
        await _projection.Seen.Reader.ReadAllAsync().ContainsAsync(_written).AsTask().WaitAsync(Plugins.Timeout);
    }

    private Task WaitAsync() => _catalog.WaitAsync(_projection.Name, 1, _aborted.Token).WaitAsync(Plugins.Timeout);

    private Task UntilCommittedAsync(long position) =>
        Poll.UntilAsync($"{position} is committed", async () => await PositionAsync() == position);

    private async Task<long> PositionAsync() =>
        ProjectionJson.DecodeCheckpoint((await _database.GetAsync(_projection.Keys.Checkpoint))!).Position;

    private sealed class Selective(string name) : ReadModelProjection(name)
    {
        private static readonly DictionaryDefinition<int, int> Entries = new("entries");

        public Channel<long> Seen { get; } = Channel.CreateUnbounded<long>();

        public override ValueTask HandleAsync(
            EventEnvelope envelope, ICollectionScope model, CancellationToken cancellationToken)
        {
            Seen.Writer.TryWrite(envelope.SequenceNr);
            return envelope.Event switch
            {
                "writes" => model.Open(Entries).SetAsync(1, 1, null, cancellationToken),
                "hangs" => new(Task.Delay(Timeout.Infinite, cancellationToken)),
                "fails" => throw new FormatException(),
                _ => default,
            };
        }
    }

    [Trait("Speed", "Slow")]
    public sealed class Connected(ConnectedHost host) : DeferredCheckpointTests(host), IClassFixture<ConnectedHost>;
}
