using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Remote.Hosting;
using Akka.Streams;
using Akka.Streams.Dsl;
using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Hosting;
using HarmonyDB.Streams;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>A member is restored or recovered, while nodes without data keep their actors and queries.</summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1001", Justification = "xunit calls DisposeAsync.")]
[Trait("Speed", "Slow")]
public class RestoreTests : IAsyncLifetime
{
    private readonly TestNodes _nodes = new();
    private readonly IReadOnlyList<int> _ports = FreePorts.Take(4);
    private ActorSystem _member = null!;
    private int _files;

    private string Address => $"127.0.0.1:{_ports[0]}";

    private string Url => $"http://127.0.0.1:{_ports[3]}";

    private string DataDirectory => Path.Combine(_nodes.Root, "0");

    public async Task InitializeAsync() => _member = await StartAsync(0);

    public async Task DisposeAsync() => await _nodes.DisposeAsync();

    [Fact]
    public async Task Restore_KeepsPositionsUnique_AndFencesWhatOutlivedIt()
    {
        var app = new Plugins(await StartApplicationAsync());
        IEventStreams later = HarmonyDb.Connect(app.System).Streams("later");
        IActorRef behind = app.Start("behind");
        IActorRef overtaken = app.Start("overtaken");
        IActorRef intact = app.Start("intact");
        await Task.WhenAll(behind.PersistAsync("kept"), overtaken.PersistAsync("kept"), intact.PersistAsync("kept"));
        string backup = await SaveAsync();
        await Task.WhenAll(behind.PersistAsync("lost"), overtaken.PersistAsync("lost"));
        long lostInLater = (await later.AppendAsync(new("a", [new StreamEvent(1, default)]))).Position;
        Offset saved = (await app.AllAsync(app.Queries.CurrentAllEvents()))[^1].Offset;
        var seen = new TaskCompletionSource();
        Task live = app.Queries.AllEvents().RunForeach(_ => seen.TrySetResult(), app.System.Materializer());
        await seen.Task.WaitAsync(Plugins.Timeout);

        await RestoreAsync(backup);

        await Assert.ThrowsAsync<ClusterChangedException>(() => live.WaitAsync(Plugins.Timeout));
        await app.Start("overtaken").PersistAsync("new");
        Assert.IsType<WriterConflictException>(
            (await behind.Ask<SaveSnapshotFailure>(new Recorder.TakeSnapshot(), Plugins.Timeout)).Cause);
        Assert.IsType<WriterConflictException>(
            (await behind.Ask<DeleteMessagesFailure>(new Recorder.DeleteAll(), Plugins.Timeout)).Cause);
        await Assert.ThrowsAsync<WriterConflictException>(() => behind.PersistAsync("after a hole"));
        await Assert.ThrowsAsync<WriterConflictException>(() => overtaken.PersistAsync("on another history"));
        await intact.SnapshotAsync();
        Assert.Equal(2, await intact.PersistAsync("continued"));
        Assert.Equal(["kept"], await app.Start("behind").StateAsync());

        Task<string> warning = NextWarningAsync(app.System);
        Assert.Equal(["new", "continued"], await EventsAfterAsync(app, saved));
        Assert.Contains("offset 5, which a restore", await warning, StringComparison.Ordinal);
        Assert.Equal(3, (await app.Queries.FindLossAsync(saved))?.KeptThrough);
        Assert.Null(await app.Queries.FindLossAsync(Offset.Sequence(3)));
        Assert.NotNull(await later.FindLossAsync(lostInLater));
        Assert.True((await later.AppendAsync(new("b", [new StreamEvent(1, default)]))).Position > 1L << 40);
        Assert.Equal(0, (await later.FindLossAsync(lostInLater))?.KeptThrough);

        // The same backup again: neither cluster's offsets mean anything in the other.
        Offset ofSibling = (await app.AllAsync(app.Queries.CurrentAllEvents()))[^1].Offset;
        await RestoreAsync(backup);
        await app.Start("other").PersistAsync("third");
        Assert.Equal(["third"], await EventsAfterAsync(app, ofSibling));
        await Assert.ThrowsAsync<WriterConflictException>(() => intact.PersistAsync("after a hole"));
    }

    [Fact]
    public async Task Restore_BetweenTwoStepsOfAnActor_FencesTheSecond()
    {
        var app = new Plugins(await StartApplicationAsync());
        await app.WriteAsync("a", 1, "kept");
        string backup = await SaveAsync();
        await app.WriteAsync("a", 2, "lost");
        await app.SaveAsync("a", 2, "kept, lost");
        var streams = (EventStreams)app.Streams;
        IEventStreams checkedBefore = streams.BuiltOn(await streams.GetVersionAsync("a"));
        using Inbox recovering = Inbox.Create(app.System);
        PersistenceExtension persistence = Akka.Persistence.Persistence.Instance.Apply(app.System);
        recovering.Send(
            persistence.SnapshotStoreFor(app.SnapshotStoreId),
            new LoadSnapshot("a", SnapshotSelectionCriteria.Latest, long.MaxValue));
        Assert.NotNull(Assert.IsType<LoadSnapshotResult>(await recovering.ReceiveAsync(Plugins.Timeout)).Snapshot);

        await RestoreAsync(backup);

        recovering.Send(
            persistence.JournalFor(app.JournalId),
            new ReplayMessages(3, long.MaxValue, long.MaxValue, "a", recovering.Receiver));
        object response = await recovering.ReceiveAsync(Plugins.Timeout);
        Assert.IsType<ClusterChangedException>(Assert.IsType<ReplayMessagesFailure>(response).Cause);

        // The log decides, whether the stream is behind the writer, level with it or ahead of it.
        await app.SaveAsync("a", 1, "kept");
        for (int next = 2; next <= 4; next++)
        {
            await Assert.ThrowsAsync<HistoryLostException>(
                () => checkedBefore.SaveSnapshotAsync("a", new(2, 0, new byte[600_000])));
            await Assert.ThrowsAsync<HistoryLostException>(() => checkedBefore.DeleteAsync("a", 2));
            await Assert.ThrowsAsync<HistoryLostException>(() => checkedBefore.DeleteSnapshotsAsync("a", new()));
            await app.WriteAsync("a", next, "new");
        }

        Assert.Equal(["kept", "new", "new", "new"], await app.PayloadsAsync("a"));
        Assert.Equal("kept", (await app.LoadAsync("a"))?.Snapshot);

        // A writer's own append may overtake its snapshot.
        IEventStreams current = streams.BuiltOn(await streams.GetVersionAsync("a"));
        await app.WriteAsync("a", 5, "own");
        await current.DeleteAsync("a", 4);
        Assert.Equal(["own"], await app.PayloadsAsync("a"));
    }

    [Fact]
    public async Task Recover_MovesPositionsToo()
    {
        await new Plugins(_member).WriteAsync("a", 1, "1");
        await _nodes.HostOf(_member).StopAsync();

        DataDirectoryRecovery.Recover(DataDirectory);

        var plugins = new Plugins(await StartAsync(0));
        await plugins.WriteAsync("a", 2, "2");
        Assert.Equal(["2"], await EventsAfterAsync(plugins, Offset.Sequence(1_000_000)));
    }

    /// <summary>
    /// A fault run: two nodes without data write through backups and restores. A put that succeeds is in the cluster
    /// that its response names, at the revision that it names.
    /// </summary>
    [Fact]
    public async Task Writes_OfNodesWithoutData_GetTheirOwnResultsAcrossRestores()
    {
        var random = new Random(35);
        IHarmonyDb[] clients = [HarmonyDb.Connect(await StartAsync(1)), HarmonyDb.Connect(await StartAsync(2))];
        await clients[0].RangeAsync(new RangeRequest("k"u8.ToArray()));
        List<string> backups = [await SaveAsync()];
        int keys = 0;
        for (int round = 0; round < 4; round++)
        {
            // They take turns to register first, so each gets the log index that the other's session had.
            foreach (IHarmonyDb client in round % 2 == 0 ? clients : clients.AsEnumerable().Reverse())
            {
                await PutAndCheckAsync(client, random.Next(1, 4) + (3 * round));
            }

            backups.Add(await SaveAsync());
            Task racing = Task.WhenAll(clients.Select(client => PutAndCheckAsync(client, 1, mayFail: true)));
            await RestoreAsync(backups[round < 2 ? 0 : random.Next(backups.Count)]);
            await racing;
        }

        async Task PutAndCheckAsync(IHarmonyDb client, int count, bool mayFail = false)
        {
            client = client.WithTimeout(Plugins.Timeout);
            for (int i = 0; i < count; i++)
            {
                byte[] key = BitConverter.GetBytes(Interlocked.Increment(ref keys));
                try
                {
                    PutResult put = await client.PutAsync(key, key);
                    RangeResult read = await client.RangeAsync(new RangeRequest(key));
                    if (!mayFail)
                    {
                        Assert.Equal(put.Header.ClusterId, read.Header.ClusterId);
                        Assert.Equal(put.Header.Revision, Assert.Single(read.KeyValues).ModRevision);
                    }
                }
                catch (OutcomeUnknownException) when (mayFail || (i == 0 && backups.Count > 1))
                {
                    // It was in flight when the old cluster stopped, or when its node learned of the new one.
                }
            }
        }
    }

    private static async Task<IEnumerable<object>> EventsAfterAsync(Plugins plugins, Offset offset) =>
        (await plugins.AllAsync(plugins.Queries.CurrentAllEvents(offset))).Select(envelope => envelope.Event);

    private static async Task<string> NextWarningAsync(ActorSystem system)
    {
        var text = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        system.EventStream.Subscribe(system.ActorOf(Props.Create(() => new QueryWarnings(text))), typeof(Warning));
        return await text.Task.WaitAsync(Plugins.Timeout);
    }

    private async Task<ActorSystem> StartApplicationAsync()
    {
        using ApplicationLogin? login = this is Connected ? await ApplicationLogin.AddAsync(Url, "later") : null;
        return await StartAsync(1);
    }

    private AkkaConfigurationBuilder WithDatabase(AkkaConfigurationBuilder akka, int node) =>
        this is Connected && node > 0
            ? akka.WithHarmonyDb(TestNodes.On(Url))
            : (this is Connected ? akka.WithEtcdApi(Url) : akka)
                .WithRemoting("127.0.0.1", _ports[node])
                .WithHarmonyDb(_nodes.In($"{node}") + (db => db.Members = [Address]));

    private Task<ActorSystem> StartAsync(int node) => _nodes.StartAsync(akka => WithDatabase(akka, node)
        .AddHocon("akka { loglevel = WARNING, loggers = [] }", HoconAddMode.Prepend)
        .WithHarmonyPersistence());

    private async Task<string> SaveAsync()
    {
        string path = Path.Combine(_nodes.Root, $"{++_files}.snapshot");
        await using var file = new FileStream(path, FileMode.CreateNew);
        await foreach (SnapshotPart part in HarmonyDb.Get(_member).SnapshotAsync())
        {
            await file.WriteAsync(part.Data);
        }

        return path;
    }

    private async Task RestoreAsync(string backup)
    {
        string name = HarmonyDb.Get(_member).Settings.Name;
        await _nodes.HostOf(_member).StopAsync();
        Directory.Delete(DataDirectory, recursive: true);
        SnapshotFile.Restore(backup, DataDirectory, name, Address, []);
        _member = await StartAsync(0);
    }

    private sealed class QueryWarnings(TaskCompletionSource<string> text) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is Warning warning && warning.LogClass == typeof(HarmonyReadJournal))
            {
                text.TrySetResult($"{warning.Message}");
            }
        }
    }

    public sealed class Connected : RestoreTests;
}
