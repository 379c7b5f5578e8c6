using System.Text;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Persistence;
using Xunit;

namespace HarmonyDB.Cli.Tests;

[Trait("Speed", "Slow")]
public sealed class SqlTypeTests(RealCluster cluster) : IClassFixture<RealCluster>, IAsyncLifetime
{
    private const string Capitals = "AAAAAAAA-0000-0000-0000-00000000000B";
    private const string Keys = "SELECT key FROM rides ";
    private const string Events = "SELECT sequence_number FROM events ";
    private const string Joined = "SELECT count(*) FROM rides r JOIN ";

    public async Task InitializeAsync()
    {
        var collections = new HarmonyCollections(cluster.Database);
        var rides = collections.Open(new DictionaryDefinition<int, Ride>("rides"));
        if (await rides.CountAsync() > 0)
        {
            return;
        }

        var rider = new RiderId(new Guid(Capitals));
        var nine = new DateTime(2026, 5, 1, 9, 0, 0, DateTimeKind.Utc);
        var east = new DateTimeOffset(2026, 5, 2, 1, 0, 0, TimeSpan.FromHours(9));
        var hour = TimeSpan.FromHours(1);
        await rides.SetAsync(1, new(rider, new(7), 9m, 2, nine, east, 26 * hour, [new(5m), new(0.5m)]));
        await rides.SetAsync(2, new(rider, new(7), 0.1m, 3, nine.AddSeconds(0.5), nine.AddHours(8), 23 * hour, []));
        await rides.SetAsync(3, new(rider, new(10), 0.2m, 5, nine.AddHours(6), nine, -hour, []));
        await collections.Open(new DictionaryDefinition<RiderId, int>("riders")).SetAsync(rider, 5);
        await collections.Open(new DictionaryDefinition<CarId, Toll>("cars")).SetAsync(new(7), new(1m / 3));
        await collections.Open(new DictionaryDefinition<DateTime, int>("shifts")).SetAsync(nine, 1);
        var takings = collections.Open(new DictionaryDefinition<(string, DateTime), decimal>("takings"));
        await takings.SetAsync(("a", nine), 3m);
        await takings.SetAsync(("a", nine.AddDays(1)), 1.5m);
        await cluster.Database.Streams().AppendAsync(
            new("rides", [Ended(1, car: 7, ""","Paid":true,"Tip":{"$":"I4"}"""), Ended(2, car: 8, "")]));
    }

    public Task DisposeAsync() => Task.CompletedTask;

    [Theory]
    [InlineData("4.5", "SELECT (value ->> 'Fare') / (value ->> 'Seats') FROM rides WHERE key = 1")]
    [InlineData("4.5", "SELECT sum(json_extract(value, '$.Fare')) / 2 FROM rides WHERE key = 1")]
    [InlineData("4.5", "WITH f AS (SELECT value ->> 'Fare' AS x FROM rides) SELECT max(x) / 2 FROM f")]
    [InlineData("2.5 0.25", "SELECT t.value ->> 'Fee' / 2 FROM rides r, json_each(r.value, '$.Tolls') t")]
    [InlineData("2.5", "SELECT value ->> '$.Tolls[0].Fee' / 2 FROM rides LIMIT 1")]
    [InlineData("1.5 0.75", "SELECT value / 2 FROM (SELECT value FROM takings)")]
    [InlineData("0.1", "SELECT mod(value ->> 'Fare', 2) FROM rides WHERE key = 2")]
    [InlineData("0.3", "SELECT sum(value ->> 'Fare') FROM rides WHERE key > 1")]
    [InlineData("3", Keys + "WHERE value ->> 'Start' > datetime('2026-05-01 12:00')")]
    [InlineData("1 2", Keys + "WHERE value ->> 'Start' BETWEEN '2026-05-01 09:00' AND '2026-05-01 10:00'")]
    [InlineData("1", "SELECT key FROM (SELECT *, value ->> 'Start' AS s FROM rides) WHERE s = '2026-05-01 09:00'")]
    [InlineData("1 2 3", Keys + "ORDER BY value ->> 'Start'")]
    [InlineData("3 1 2", Keys + "ORDER BY value ->> 'End'")]
    [InlineData("2026-05-01T17:00:00+00:00", "SELECT max(value ->> 'End') FROM rides")]
    [InlineData("1", Joined + "takings t ON t.key ->> 1 = r.value ->> 'End'")]
    [InlineData("3 2 1", Keys + "ORDER BY value ->> 'Length'")]
    [InlineData("48", "SELECT sum(seconds(value ->> 'Length')) / 3600 FROM rides")]
    [InlineData("3", Joined + "riders p ON p.key = r.value ->> 'Rider'")]
    [InlineData("2", Joined + "cars AS c ON (r.value ->> 'Car') = c.key")]
    [InlineData("3", Keys + "WHERE value ->> 'Car' NOT IN (SELECT key FROM cars)")]
    [InlineData("7", "SELECT key FROM cars WHERE key IN (SELECT value ->> 'Car' FROM rides)")]
    [InlineData("1 2 3", Keys + $"WHERE value ->> 'Rider' = '{Capitals}'")]
    [InlineData("1 2 3", Keys + $"WHERE value ->> '$.Rider.Value' = '{Capitals}'")]
    [InlineData("1", "SELECT sum(value ->> 'End' >= '2026-05-01T16:30:00Z') FROM rides")]
    [InlineData("2", "SELECT sum(value ->> 'Length' > '10:00:00') FROM rides")]
    [InlineData("1 1 0", "SELECT iif(value ->> 'Length' NOT BETWEEN '-02:00:00' AND '10:00:00', 1, 0) FROM rides")]
    [InlineData("2", Joined + "events e ON e.value ->> 'Car' = r.value ->> 'Car'")]
    [InlineData("3", Keys + "WHERE value ->> 'Car' NOT IN (SELECT value ->> 'Car' FROM events)")]
    [InlineData("1 2", Keys + "WHERE datetime(value ->> 'End') >= '2026-05-01T16:00:00Z'")]
    [InlineData("1 2 3", Keys + "WHERE '2026-05-01T00:00:00Z' = date(value ->> 'End')")]
    [InlineData("0 0 1", "SELECT CASE value ->> 'Car' WHEN 10 THEN 1 ELSE 0 END FROM rides")]
    [InlineData("1 2 3", Keys + "WHERE value ->> 'Rider' LIKE 'aaaa%'")]
    public async Task MoneyTimesAndIds_MeanWhatTheyDoInCSharp(string rows, string sql) =>
        Assert.Equal((rows, ""), await RunAsync(sql));

    [Theory]
    [InlineData("0 1 1", "SELECT key / 2 FROM rides")]
    [InlineData("1", "SELECT 1 key FROM shifts")]
    [InlineData("1", "SELECT count(s.key) FROM (SELECT key FROM shifts) s JOIN shifts USING (key)")]
    [InlineData("1 1.5 2.5", "SELECT value ->> 'Seats' / 2.0 FROM rides")]
    [InlineData("4,9 €", "SELECT CAST(value ->> 'Fare' AS INT) / 2, value ->> 'Fare' || ' €' FROM rides LIMIT 1")]
    [InlineData("1.2857142857142858", "SELECT value ->> 'Fare' / 7.0 FROM rides LIMIT 1; -- é / 2")]
    [InlineData("2026-05-01T09:00:00Z,{Number:7}", "SELECT value ->> 'Start', value ->> 'Car' FROM rides LIMIT 1")]
    [InlineData("3", Keys + "WHERE value ->> 'Start' >= '2026-05-01T10' AND value ->> 'Start' < '2026-06'")]
    [InlineData("3", Keys + "WHERE datetime(value ->> 'Start') > '2026-05-01 12:00:00'")]
    [InlineData("1 2", Keys + "WHERE value ->> 'Start' LIKE '%T09%'")]
    [InlineData("2", Joined + "cars c ON c.key = r.value ->> 'Car' ->> 'Number'")]
    [InlineData("2", Joined + "cars c ON c.key = json_extract(r.value ->> 'Car', '$.Number')")]
    [InlineData("5", Joined + "rides s ON s.value ->> 'Car' = r.value ->> 'Car'")]
    [InlineData("3", Keys + "WHERE value ->> 'Car' = '{\"Number\":10}' AND value ->> 'Car' IS NOT NULL")]
    [InlineData("9", Joined + "rides s ON s.value ->> 'Car' IN (r.value ->> 'Car', s.value ->> 'Car')")]
    [InlineData("3", Keys + "WHERE value ->> 'Car' LIKE '%:10}' AND key = '3'")]
    [InlineData("1", Events + "WHERE value ->> 'Paid' = true AND value ->> 'Tip' > 0 AND value ->> 'Car' < 9")]
    [InlineData("2", Events + "WHERE coalesce(value ->> 'Paid', 0) = false AND value ->> 'Tip' IS NULL")]
    public async Task Query_ThatIsRightInPlainSqlite_KeepsItsAnswer(string rows, string sql) =>
        Assert.Equal((rows, ""), await RunAsync(sql));

    [Theory]
    [InlineData("1 1 2", "CAST(value ->> 'Seats' AS REAL)", "SELECT value ->> 'Seats' / 2 FROM rides")]
    [InlineData("2", "CAST(value AS REAL)", "SELECT n / 2 FROM (SELECT sum(value) AS n FROM riders)")]
    [InlineData("", "round(", Keys + "WHERE value ->> 'Fare' * 3 = 0.3")]
    [InlineData("1", "mod(", Keys + "WHERE value ->> 'Fare' % 2 > 0")]
    [InlineData("0.3333333333333333", "exact text", "SELECT value ->> 'Fee' FROM cars")]
    [InlineData("1", "datetime(value ->> 'End')", Keys + "WHERE value ->> 'End' >= '2026-05-02'")]
    [InlineData("", "unixepoch(", Keys + "WHERE value ->> 'End' - value ->> 'Start' > 60")]
    [InlineData("", "seconds(", Keys + "WHERE value ->> 'Length' / 60 > 1")]
    [InlineData("3 1 2", "value ->> 'Car' ->> 'Number'", Keys + "ORDER BY value ->> 'Car', key")]
    [InlineData("", "'Number'", "SELECT c FROM (SELECT value ->> 'Car' AS c FROM rides) JOIN cars ON c = key")]
    [InlineData("", "coalesce(value ->> 'Paid', 0)", Events + "WHERE value ->> 'Paid' = false")]
    [InlineData("", "coalesce(", Events + "WHERE NOT value ->> 'Paid'")]
    [InlineData("", "coalesce(", Events + "WHERE value ->> 'Refunded' = 0")]
    [InlineData("", "coalesce(", Events + "WHERE value ->> 'Tip' < 3")]
    [InlineData("", "coalesce(", Events + "WHERE value ->> 'Tip' NOT IN (4, 5)")]
    [InlineData("4", "coalesce(", "SELECT avg(value ->> 'Tip') FROM events")]
    [InlineData("", "'Number'", "SELECT value ->> 'Car' FROM rides INTERSECT SELECT value ->> 'Car' FROM events")]
    [InlineData("1 2 3", "seconds(", Keys + "WHERE value ->> 'Length' > 36000")]
    [InlineData("", "1 without quotes", Keys + "WHERE value ->> 'Fare' > '1'")]
    [InlineData("", "7 without quotes", Keys + "WHERE value ->> 'Car' = '7'")]
    [InlineData("", "enum", Keys + "WHERE value ->> 'Seats' = 'Two'")]
    [InlineData("", "'23:00:00'", Keys + "WHERE value ->> 'Length' = '23:00'")]
    public async Task Query_ThatTheValuesDoNotDecide_WarnsWithTheCast(string rows, string cast, string sql)
    {
        (string actual, string remarks) = await RunAsync(sql);

        Assert.Equal(rows, actual);
        Assert.StartsWith("warning: ", remarks);
        Assert.Contains(cast, remarks);
    }

    [Fact]
    public async Task Column_WithACast_KeepsItsName() => Assert.StartsWith(
        "\"value / 2\"\n", (await cluster.RunAsync("sql", "-w", "csv", "SELECT value / 2 FROM takings")).Output);

    private static StreamEvent Ended(long number, int car, string members)
    {
        string json = $$"""
            {"$id":"1","$type":"Ended, app","Car":{"$type":"CarId, app","Number":{"$":"I{{car}}"} }{{members}} }
            """;
        return new StreamEvent(number, new StoredPayload(1, "", Encoding.UTF8.GetBytes(json)).Encode());
    }

    private async Task<(string Rows, string Remarks)> RunAsync(string sql)
    {
        CommandRun run = await cluster.RunAsync("sql", "-w", "csv", sql);
        Assert.True(run.ExitCode == ExitCode.Success, run.Error);
        return (string.Join(' ', run.Output.Replace("\"", "").Split('\n')[1..^1]), run.Error);
    }

    private readonly record struct RiderId(Guid Value);

    private readonly record struct CarId(int Number);

    private sealed record Toll(decimal Fee);

    private sealed record Ride(
        RiderId Rider, CarId Car, decimal Fare, int Seats, DateTime Start, DateTimeOffset End, TimeSpan Length,
        Toll[] Tolls);
}
