using System.Collections.Concurrent;
using Akka.Persistence.Query;
using HarmonyDB.Client;
using Xunit;
using static HarmonyDB.Persistence.Tests.ProjectionCalls;

namespace HarmonyDB.Persistence.Tests;

[Trait("Speed", "Slow")]
[Collection(nameof(ExternalProjectionTests))]
public class ExternalProjectionTests(ProjectionHost host) : IClassFixture<ProjectionHost>
{
    private readonly Plugins _plugins = Plugins.Add(host.System);
    private readonly HarmonyProjections _projections = new(host.System);

    private string Name => _plugins.Identifier;

    [Fact]
    public async Task Lanes_RunTogether_KeepEachIdInOrder_AndRepeatOnlyWhatFailed()
    {
        await Task.WhenAll(Enumerable.Range(0, 40).Select(id => _plugins.WriteAsync($"id{id}", 1, Texts(1, 5))));
        ConcurrentQueue<EventEnvelope> handled = [];
        var twoLanes = new TaskCompletionSource();
        int calls = 0;
        int failures = 0;
        _projections.Start(new External(Name, HandleAsync) { JournalPluginId = _plugins.JournalId, Parallelism = 4 });

        await _projections.WaitForAsync(Name);

        Assert.Equal(200, handled.Count);
        Assert.All(
            handled.GroupBy(e => e.PersistenceId), id => Assert.Equal([1, 2, 3, 4, 5], id.Select(e => e.SequenceNr)));

        async Task HandleAsync(ProjectionBatch batch, CancellationToken token)
        {
            _ = Interlocked.Increment(ref calls) == 2 && twoLanes.TrySetResult();
            await twoLanes.Task.WaitAsync(token);
            if (batch.Events.Any(e => e is { PersistenceId: "id7", SequenceNr: 3 }) && ++failures < 3)
            {
                throw new IOException("The target is down.");
            }

            batch.Events.ToList().ForEach(handled.Enqueue);
        }
    }

    [Fact]
    public async Task TargetWithAPosition_GetsEachEventOnce_AcrossLostRepliesAndParkedEvents()
    {
        await _plugins.WriteAsync("a", 1, "e1", "bad", "bad", "e2", "e3", "bad");
        List<object> rows = [];
        long position = 0;
        _projections.Start(new External(Name, HandleAsync)
        {
            JournalPluginId = _plugins.JournalId,
            ParkAfterAttempts = 2,
            Position = () => position,
        });
        await _projections.WaitForAsync(Name);
        await _projections.SetPausedAsync(Name, false);
        await _plugins.WriteAsync("a", 7, "e4", "e5");
        await _projections.WaitForAsync(Name);

        Assert.Equal(Texts(1, 5), rows);
        List<ProjectionFailure> parked = await _projections.ParkedAsync(Name).ToListAsync();
        Assert.Equal([2, 3, 6], parked.Select(failure => failure.Position));

        Task HandleAsync(ProjectionBatch batch, CancellationToken token)
        {
            if (batch.After != position || batch.Events.Any(e => e.Event is "bad"))
            {
                throw new InvalidOperationException("Rolled back.");
            }

            rows.AddRange(batch.Events.Select(e => e.Event));
            position = batch.Through;
            throw new IOException("The commit's reply was lost.");
        }
    }

    [Theory]
    [InlineData(2, 0, "Parallelism of 1")]
    [InlineData(1, 99, "journal ends at 1")]
    public async Task TargetWithAnImpossiblePosition_FailsWithTheReason(int lanes, long position, string reason)
    {
        await _plugins.WriteAsync("a", 1, "e1");
        _projections.Start(new External(Name, (_, _) => Task.CompletedTask)
        {
            JournalPluginId = _plugins.JournalId,
            Parallelism = lanes,
            ParkAfterAttempts = 1,
            Position = () => position,
        });

        ProjectionStatus status = await _projections.UntilAsync(Name, s => s.Failure?.Attempts >= 2);

        Assert.Contains(reason, status.Failure!.Error, StringComparison.Ordinal);
        Assert.Equal((0, 0), (status.Position, status.Parked));
    }

    [Fact]
    public async Task NewOwner_HasAHigherToken_AndContinuesWhereTheLastBatchEnded()
    {
        ConcurrentQueue<ProjectionBatch> batches = [];
        await _plugins.WriteAsync("a", 1, "e1", "e2");
        await _plugins.Streams.AppendAsync(new("garbage", [new(1, new byte[] { 255 })]));
        _projections.Start(new External(Name, (batch, token) => Task.Run(() => batches.Enqueue(batch), token))
        {
            JournalPluginId = _plugins.JournalId,
            ParkAfterAttempts = 1,
        });
        await _projections.WaitForAsync(Name);
        await _projections.SetPausedAsync(Name, true);
        await _projections.UntilAsync(Name, status => status.Owner is not null);
        await _plugins.WriteAsync("a", 3, "e3");
        await _projections.SetPausedAsync(Name, false);
        await _projections.WaitForAsync(Name);

        Assert.Equal([(0, 2, 2), (3, 4, 1)], batches.Select(batch => (batch.After, batch.Through, batch.Events.Count)));
        Assert.True(batches.Last().FencingToken > batches.First().FencingToken);
    }

    public sealed class Connected(ConnectedHost host) : ExternalProjectionTests(host), IClassFixture<ConnectedHost>;
}
