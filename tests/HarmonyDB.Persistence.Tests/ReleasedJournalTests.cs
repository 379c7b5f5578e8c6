using Akka.Actor;
using HarmonyDB.Hosting;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>
/// The actors that release 0.2.0 persisted by <c>tests/Fixtures/0.2.0/make.sh</c> recover and continue.
/// </summary>
public sealed class ReleasedJournalTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("harmony-test-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task DataDirectory_AfterAKill_HasEveryEventSnapshotAndOffset()
    {
        ReleasedArchive.Extract("0.2.0", _folder);
        await using var nodes = new TestNodes();
        ActorSystem system = await nodes.StartAsync(akka => akka
            .WithHarmonyDb(db =>
            {
                db.DataDirectory = Path.Combine(_folder, "data");
                db.Hocon = "limits { max-request-bytes = 64KiB, request-timeout = 30s }, log.segment-bytes = 256KiB";
            })
            .WithHarmonyPersistence());
        var plugins = new Plugins(system);

        Assert.Equal(["e4", "e5", "e6", "e7", "e8", "e9", "e10"], await plugins.PayloadsAsync("small"));
        Assert.Equal("after-9", (await plugins.LoadAsync("small"))?.Snapshot);
        Assert.Equal([new string('e', 100_000)], await plugins.PayloadsAsync("large"));
        Assert.Equal(new string('s', 120_000), (await plugins.LoadAsync("large"))?.Snapshot);
        Assert.Equal(
            [("e4", 4L), ("e6", 6), ("e8", 8), ("e10", 11)],
            (await plugins.AllAsync(plugins.Queries.CurrentEventsByTag("even")))
                .Select(e => ((string)e.Event, ((Akka.Persistence.Query.Sequence)e.Offset).Value)));

        IActorRef actor = system.ActorOf(Props.Create(() => new Recorder("small", "", "")));
        Assert.Equal(11, await actor.PersistAsync("e11"));
    }
}
