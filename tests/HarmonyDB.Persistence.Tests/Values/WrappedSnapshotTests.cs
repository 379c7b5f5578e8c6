using Akka.Persistence;
using Akka.Persistence.Fsm;
using HarmonyDB.Hosting;
using Xunit;
using static HarmonyDB.Persistence.Tests.PayloadFormTests;

namespace HarmonyDB.Persistence.Tests;

/// <summary>Akka.Persistence's own snapshots, whose content passes Akka.NET's JSON.</summary>
public sealed class WrappedSnapshotTests
{
    [Fact]
    public async Task Content_ReadsBackEqual_OrIsRefused()
    {
        await using var nodes = new TestNodes();
        var plugins = new Plugins(
            await nodes.StartAsync(akka => akka.WithHarmonyDb(nodes.In("data")).WithHarmonyPersistence()));
        var sold = new Sold(new List<int> { 1, 2 }, DayOfWeek.Friday, new(8, 15));

        await plugins.SaveAsync("deliveries", 1, Deliveries(sold));
        await plugins.SaveAsync("machine", 1, Machine(sold));

        Assert.Contains("collection expression", await RefusalAsync(Deliveries(sold with { Seats = [1, 2] })));
        Assert.Contains("WantsMail", await RefusalAsync(Machine(sold with { WantsMail = false })));
        Assert.Contains("$.At", await RefusalAsync(Machine(sold with { At = new(8, 15, 42) })));
        Assert.Equivalent(Machine(sold), (await plugins.LoadAsync("machine"))!.Snapshot);

        AtLeastOnceDeliverySnapshot Deliveries(Sold message) =>
            new(1, [new(1, plugins.System.DeadLetters.Path, message)]);

        static PersistentFSM.PersistentFSMSnapshot<Sold> Machine(Sold data) => new("open", data, null);

        async Task<string> RefusalAsync(object state)
        {
            var save = new SaveSnapshot(new("refused", 1, DateTime.UnixEpoch), state);
            Exception cause = (await plugins.AskSnapshotsAsync<SaveSnapshotFailure>(save)).Cause;
            return Assert.IsType<NotSupportedException>(cause).Message;
        }
    }
}
