using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Sql;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using Xunit;
using static HarmonyDB.Persistence.Tests.PayloadFormTests;

namespace HarmonyDB.Persistence.Tests;

// The way back for events and snapshots in HarmonyDB's JSON.
public sealed partial class MoveRuleTests
{
    [Fact]
    public async Task MoveBack_GivesWhatAkkasJsonReads()
    {
        object[] events = [new Box<DayOfWeek>(DayOfWeek.Friday), new Box<IPayment>(new Card("1"))];
        SqlPlace target = servers.Sqlite();
        await StoreNewFormsAsync(events);

        await MoveAsync(target, 0, "", "back");

        Assert.Equal([.. events, .. events], await RecoverFromSqlAsync(target, ""));
        await MoveAsync(target, 0, "", "back");
    }

    [Fact]
    public async Task MoveBack_OfWhatAkkasJsonWouldChange_NeedsHarmonysSerializers()
    {
        object[] events = [new FormUpgradeTests.Choice(DayOfWeek.Friday) { WantsMail = false }];
        SqlPlace target = servers.Sqlite();
        using var defaults = new StreamReader(
            typeof(HarmonyJournal).Assembly.GetManifestResourceStream("HarmonyDB.persistence.conf")!);
        string serializers = await defaults.ReadToEndAsync();
        await StoreNewFormsAsync(events);

        Assert.Contains("HarmonyPersistence.DefaultConfiguration()", await MoveAsync(target, 3, "", "back"));
        await MoveAsync(target, 0, serializers, "back");

        Assert.Equal([.. events, .. events], await RecoverFromSqlAsync(target, serializers));
    }

    // The events of one id, and a snapshot of another with the same objects.
    private async Task StoreNewFormsAsync(object[] events)
    {
        using var system = ActorSystem.Create("writer", "akka.loglevel = OFF");
        StoredPayload[] payloads =
        [
            .. from value in events.Append(events.ToList())
               let payload = PayloadCodec.Of(system).Write(value, null, true, WritePolicy.Default)
               select new StoredPayload(payload.SerializerId, payload.Manifest, payload.Bytes, "", Plugins.Writer),
        ];
        Assert.DoesNotContain(payloads, payload => payload.SerializerId == 1);
        await WithStreamsAsync(async streams =>
        {
            await streams.AppendAsync(
                new("a", [.. payloads[..^1].Select((each, i) => new Client.StreamEvent(i + 1, each.Encode()))]));
            await streams.SaveSnapshotAsync(
                "b", new(0, DateTime.UnixEpoch.Ticks, (payloads[^1] with { WriterGuid = "" }).Encode()));
        });
    }

    private async Task<object[]> RecoverFromSqlAsync(SqlPlace sql, string settings)
    {
        Config config =
            SettingsOf(sql, $"akka.loglevel = OFF\n{settings}").WithFallback(SqlPersistence.DefaultConfiguration);
        using var system = ActorSystem.Create("shop", config);
        var plugins = new Plugins(system, "sql");
        SelectedSnapshot? snapshot = await plugins.LoadAsync("b");
        return [.. await plugins.PayloadsAsync("a"), .. (List<object>)snapshot!.Snapshot];
    }
}
