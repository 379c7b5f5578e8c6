using System.Collections.Immutable;
using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Fsm;
using Akka.Persistence.Query;
using Akka.Persistence.Sql;
using Akka.Persistence.Sql.Query;
using Akka.Streams.Dsl;
using HarmonyDB.Client;
using HarmonyDB.Hosting;
using HarmonyDB.Testing;
using Microsoft.Data.Sqlite;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>Copies from Akka.Persistence.Sql on SQLite.</summary>
[Trait("Speed", "Slow")]
public sealed class JournalCopyTests(JournalCopyTests.SqlSource fixture) : IClassFixture<JournalCopyTests.SqlSource>
{
    private static readonly string[] Ids = ["a", "b", "c", "trimmed", "emptied"];
    private static readonly DateTime Saved = new(2024, 5, 6, 7, 8, 9, DateTimeKind.Utc);

    private readonly Plugins _source = fixture.Plugins;
    private readonly Plugins _target = Plugins.Add(fixture.Plugins.System);

    private SqlReadJournal Sql =>
        PersistenceQuery.Get(_source.System).ReadJournalFor<SqlReadJournal>(SqlReadJournal.Identifier);

    private JournalCopyOptions Options => new(Sql, _source.JournalId)
    {
        SnapshotPluginId = _source.SnapshotStoreId,
        TargetJournalPluginId = _target.JournalId,
        TargetSnapshotPluginId = _target.SnapshotStoreId,
        AdditionalPersistenceIds = ["emptied", "a", "emptied"],
    };

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Copy_ThatIsInterruptedAndRunAgain_KeepsEverything(bool keepsOffsets)
    {
        var copy = new JournalCopy(_source.System, Options with { KeepOffsets = keepsOffsets });
        using var interrupt = new CancellationTokenSource();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => copy.RunAsync(_ => interrupt.Cancel(), interrupt.Token));
        Assert.Equal(500, (await _target.Streams.StatisticsAsync()).Events);

        JournalCopyProgress totals = await copy.RunAsync();

        Assert.Equal(new JournalCopyProgress(106, 3, Ids.Length, 0, keepsOffsets), totals);
        await AssertSameIdsAsync();
        IImmutableList<EventEnvelope> original = await _source.AllAsync(Sql.CurrentAllEvents(Offset.NoOffset()));
        IImmutableList<EventEnvelope> copied = await _target.AllAsync(_target.Queries.CurrentAllEvents());
        Assert.Equal(original.Select(Text), copied.Select(Text));
        Assert.Equal(keepsOffsets, original.Select(e => e.Offset).SequenceEqual(copied.Select(e => e.Offset)));

        Offset saved = original[300].Offset;
        Assert.Equal(
            original.Skip(301).Where(e => e.Tags.Contains("even")).Select(Text),
            (await _target.AllAsync(_target.Queries.CurrentEventsByTag("even", await copy.MapOffsetAsync(saved))))
                .Select(Text));
        Assert.Equal(totals with { Events = 0, Snapshots = 0 }, await copy.RunAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Copy_PostsNothingToTheCallersContext(bool keepsBytes)
    {
        var copy = new JournalCopy(_source.System, Options with { KeepBytes = keepsBytes });
        var context = new CountingContext();

        await context.Start(() => copy.RunAsync());
        await context.Start(() => copy.MapOffsetAsync(Offset.Sequence(1)));

        Assert.Equal(0, context.Posts);
    }

    [Fact]
    public async Task Copy_FromAJournalWithoutAllEvents_GoesByPersistenceId()
    {
        var copy = new JournalCopy(_source.System, Options with { Queries = new ByIdOnly(Sql, _ => true) });
        JournalCopyProgress totals = await copy.RunAsync();

        Assert.Equal((606, false), (totals.Events, totals.OffsetsKept));
        await AssertSameIdsAsync();
        Assert.Equal(300, (await _target.AllAsync(_target.Queries.CurrentEventsByTag("even"))).Count);
    }

    [Fact]
    public async Task Copy_WhoseQueryMissesEvents_NeverHidesThem()
    {
        var skipping = new JournalCopy(
            _source.System, Options with { Queries = new ByIdOnly(Sql, e => e.SequenceNr != 7) });
        Exception failure = await Assert.ThrowsAsync<InvalidOperationException>(() => skipping.RunAsync());
        Assert.Contains("skipped event 7", failure.Message, StringComparison.Ordinal);

        var early = new JournalCopy(
            _source.System, Options with { Queries = new ByIdOnly(Sql, e => e.SequenceNr <= 150) });
        Assert.Equal(3, (await early.RunAsync()).IdsBehind);
        Assert.Equal(150, (await _target.Streams.GetAsync("a")).HighestSequenceNumber);
    }

    [Theory]
    [InlineData("a")]
    [InlineData("unknown")]
    public async Task Copy_IntoAJournalWithOtherEvents_IsRejected(string id)
    {
        await _target.Start(id).PersistAsync("written too early");

        await Assert.ThrowsAsync<InvalidOperationException>(() => new JournalCopy(_source.System, Options).RunAsync());
        Assert.Equal(1, (await _target.Streams.StatisticsAsync()).Events);
    }

    // Akka.Persistence.Sql does not store an adapter's manifest, so the source is another HarmonyDB journal.
    [Fact]
    public async Task Copy_KeepsManifestsAndBytes()
    {
        var source = Plugins.Add(_source.System);
        byte[] data = new StoredPayload(4, "", "payload"u8.ToArray(), "v2", Plugins.Writer).Encode();
        await source.Streams.AppendAsync(new("a", [new(1, data) { Timestamp = Saved.Ticks }]));

        await new JournalCopy(_source.System,
            new(source.Queries, source.JournalId) { TargetJournalPluginId = _target.JournalId }).RunAsync();

        StoredEvent copied = Assert.Single(await _target.Streams.ReadAsync(new()).SingleAsync());
        Assert.Equal(data, copied.Data.ToArray());
    }

    [Fact]
    public async Task SecondRun_FollowsTheSourcesDeletes_AndSavedOffsetsStayValid()
    {
        await using var nodes = new TestNodes();
        (Plugins source, Plugins target, JournalCopyOptions options) = await StartOwnAsync(nodes);
        await source.WriteAsync("a", 1, Plugins.Tag("a1", "", "red"));
        await source.WriteAsync("cart", 1, "old");
        await source.SaveAsync("cart", 1, "deleted later");
        await source.SaveAsync("cursor", 0, "only a snapshot");
        string[] ids = await AllIdsAsync(nodes);
        await new JournalCopy(source.System, options with { AdditionalPersistenceIds = ids }).RunAsync();
        await source.WriteAsync("cart", 2, "2", "3", "4");
        await source.DeleteAsync("cart", 4);
        await source.AskSnapshotsAsync<DeleteSnapshotsSuccess>(
            new DeleteSnapshots("cart", SnapshotSelectionCriteria.Latest));

        JournalCopyProgress totals = await new JournalCopy(source.System, options).RunAsync();

        Assert.Equal(new JournalCopyProgress(0, 0, 3, 0, true), totals);
        Assert.Null(await target.LoadAsync("cart"));
        Assert.Empty(await target.PayloadsAsync("cart"));
        Assert.Equal("only a snapshot", (await target.LoadAsync("cursor"))?.Snapshot);
        await target.Start("a").PersistAsync("new");
        IImmutableList<EventEnvelope> news = await target.AllAsync(target.Queries.CurrentAllEvents(Offset.Sequence(5)));
        Assert.Equal("new", Assert.Single(news).Event);
        Assert.Null(await target.Queries.FindLossAsync(Offset.Sequence(5)));
    }

    // The serializers of Typed and Named change the text whenever they read it.
    [Fact]
    public async Task Payloads_KeepTheirBytes_OrTheCopySaysThatTheyChanged()
    {
        await using var nodes = new TestNodes();
        (Plugins source, Plugins target, JournalCopyOptions options) = await StartOwnAsync(nodes);
        var change = new PersistentFSM.StateChangeEvent("open", null);
        await source.WriteAsync("a", 1, "plain", new Named("x"), change);
        await source.WriteAsync("b", 1, "plain");
        await source.SaveAsync("b", 1, new Typed("y"));

        Assert.Equal(0, (await new JournalCopy(source.System, options).RunAsync()).Reserialized);

        object[] payloads = await target.PayloadsAsync("a");
        Assert.Equal(["plain", new Named("x as named-ü")], payloads[..2]);
        Assert.Equal("open", Assert.IsType<PersistentFSM.StateChangeEvent>(payloads[2]).StateIdentifier);
        Assert.Equal(new Typed("y as Typed"), (await target.LoadAsync("b"))?.Snapshot);

        Plugins other = Plugins.Add(source.System);
        var again = new JournalCopy(source.System, options with
        {
            KeepBytes = false,
            TargetJournalPluginId = other.JournalId,
            TargetSnapshotPluginId = other.SnapshotStoreId,
        });
        JournalCopyException failure = await Assert.ThrowsAsync<JournalCopyException>(() => again.RunAsync());
        Assert.Equal(
            ["\"a\": event 2 at offset 2 has another payload", "\"b\": snapshot 1 has another payload"],
            failure.Differences.Order(StringComparer.Ordinal));
        Assert.Equal(5, failure.Totals.Reserialized);
    }

    [Fact]
    public async Task Event_ThatCannotBeReadOrStored_IsNamed()
    {
        await using var nodes = new TestNodes();
        (Plugins source, _, JournalCopyOptions options) = await StartOwnAsync(nodes);
        await source.WriteAsync("a", 1, Enumerable.Range(1, 9).Select(n => $"{n}"));
        var copy = new JournalCopy(source.System, options);
        const string NegateSerializer = "UPDATE journal SET identifier = -identifier WHERE ordering = 7";
        await ExecuteAsync(nodes, NegateSerializer);

        UnreadableEventException unreadable = await Assert.ThrowsAsync<UnreadableEventException>(() => copy.RunAsync());
        Assert.Equal(("a", 7), (unreadable.PersistenceId, unreadable.SequenceNr));

        await ExecuteAsync(nodes, NegateSerializer);
        await source.WriteAsync("a", 10, Plugins.Tag("10", new string('t', 1025)));
        Exception tooLong = await Assert.ThrowsAsync<InvalidRequestException>(() => copy.RunAsync());
        Assert.StartsWith("Event 10 of \"a\" at offset 10", tooLong.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task MissingSerializer_IsNamed_AlsoIfTheCopyThenFailsAtShardingsEvent()
    {
        await using var nodes = new TestNodes();
        (Plugins source, _, JournalCopyOptions options) = await StartOwnAsync(nodes);
        await source.WriteAsync("zone", 1, "opened");
        await Task.WhenAll(Enumerable.Range(0, 100).Select(i => source.WriteAsync($"shard-{i}", 1, "started")));
        await ExecuteAsync(nodes, "UPDATE journal SET identifier = CASE ordering WHEN 1 THEN 9999 ELSE 13 END");

        var copy = new JournalCopy(source.System, options);
        Exception failure = await Assert.ThrowsAsync<UnreadableEventException>(() => copy.RunAsync());

        Assert.Contains("9999", failure.Message, StringComparison.Ordinal);
    }

    // 13 is Cluster Sharding's serializer.
    [Fact]
    public async Task Payloads_OfAnAkkaModuleThatIsNotStarted_KeepTheirBytes()
    {
        await using var nodes = new TestNodes();
        (Plugins source, Plugins target, JournalCopyOptions options) = await StartOwnAsync(nodes);
        await source.WriteAsync("shard", 1, "started");
        await source.SaveAsync("shard", 1, "entities");
        await ExecuteAsync(nodes, """
            UPDATE journal SET identifier = 13, manifest = 'CD', message = x'0a0161';
            UPDATE snapshot SET serializer_id = 13, manifest = 'CA'
            """);

        Assert.Equal(new(1, 1, 1, 0, true), await new JournalCopy(source.System, options).RunAsync());

        var copied = StoredPayload.Decode(Assert.Single(await target.Streams.ReadAsync(new()).SingleAsync()).Data);
        Assert.Equal(
            (13, "CD", "0A0161"),
            (copied.SerializerId, copied.SerializerManifest, Convert.ToHexString(copied.Bytes.Span)));
    }

    [Fact]
    public async Task Verify_NamesWhatEitherSideLacks_AndChangesNothing()
    {
        await using var nodes = new TestNodes();
        (Plugins source, Plugins target, JournalCopyOptions options) = await StartOwnAsync(nodes);
        foreach (string id in "a b c d e f g h".Split(' '))
        {
            await source.WriteAsync(id, 1, "1", "2");
            await source.SaveAsync(id, 1, "state");
        }

        var copy = new JournalCopy(source.System, options);
        await copy.RunAsync();
        Assert.Equal(8, await copy.VerifyAsync());

        await source.WriteAsync("a", 3, "3");
        await source.DeleteAsync("b", 1);
        await source.DeleteAsync("c", 2);
        await target.DeleteAsync("d", 1);
        await source.SaveAsync("e", 2, "newer");
        await target.SaveAsync("f", 2, "newer");
        await ExecuteAsync(nodes, "UPDATE journal SET message = x'00' WHERE persistence_id = 'g'");

        string[] expected =
        [
            "\"a\": HarmonyDB goes up to event 2, and the source to 3",
            "\"b\": event 1 at offset 3 is not in the source",
            "\"c\": event 1 at offset 5 is not in the source",
            "\"d\": event 1 is missing",
            "\"e\": snapshot 2 is missing or different",
            "\"f\": snapshot 2 is not in the source",
            "\"g\": event 1 at offset 13 has another payload",
        ];
        for (int run = 0; run < 2; run++)
        {
            JournalCopyException failure = await Assert.ThrowsAsync<JournalCopyException>(() => copy.VerifyAsync());
            Assert.Equal(expected, failure.Differences.Order(StringComparer.Ordinal));
        }
    }

    [Fact]
    public void Copy_FromAJournalWithEventAdapters_IsRejected()
    {
        string adapted = Plugins.Add(_source.System, WordsAdapter.Settings).JournalId;
        Assert.Throws<ConfigurationException>(
            () => new JournalCopy(_source.System, Options with { JournalPluginId = adapted }));
    }

    private static async Task<(Plugins Source, Plugins Target, JournalCopyOptions Options)> StartOwnAsync(
        TestNodes nodes)
    {
        var source = new Plugins(await SqlSource.StartAsync(nodes), "sql");

        // The read journal waits only 5 s for the journal's start.
        await source.ReplayAsync("none");
        var sql = PersistenceQuery.Get(source.System).ReadJournalFor<SqlReadJournal>(SqlReadJournal.Identifier);
        return (source, new(source.System), new(sql, source.JournalId) { SnapshotPluginId = source.SnapshotStoreId });
    }

    private static async Task ExecuteAsync(TestNodes nodes, string sql)
    {
        await using var database = new SqliteConnection($"Data Source={nodes.Root}/source.db;Pooling=False");
        await database.OpenAsync();
        await using var command = new SqliteCommand(sql, database);
        await command.ExecuteNonQueryAsync();
    }

    private static async Task<string[]> AllIdsAsync(TestNodes nodes)
    {
        await using var database = new SqliteConnection($"Data Source={nodes.Root}/source.db;Pooling=False");
        await database.OpenAsync();
        await using var query = new SqliteCommand(
            "SELECT persistence_id FROM journal UNION SELECT persistence_id FROM snapshot", database);
        await using SqliteDataReader rows = await query.ExecuteReaderAsync();
        return [.. rows.Cast<System.Data.IDataRecord>().Select(row => row.GetString(0))];
    }

    private static string Text(EventEnvelope e) =>
        $"{e.PersistenceId} {e.SequenceNr} {e.Event} {e.Timestamp} "
        + $"{string.Join(',', e.Tags.Order(StringComparer.Ordinal))}";

    private static async Task<string[]> DescribeAsync(Plugins plugins, string id)
    {
        (List<IPersistentRepresentation> events, long highest) = await plugins.ReplayAsync(id);
        SelectedSnapshot?[] snapshots = [await plugins.LoadAsync(id), await plugins.LoadAsync(id, to: 100)];
        return
        [
            $"{id} {highest}",
            .. events.Select(e => $"{e.SequenceNr} {e.Payload} {e.Manifest} {e.WriterGuid} {e.Timestamp}"),
            .. snapshots.Select(s => $"{s?.Metadata.SequenceNr} {s?.Metadata.Timestamp.Ticks} {s?.Snapshot}"),
        ];
    }

    private async Task AssertSameIdsAsync()
    {
        foreach (string id in Ids)
        {
            Assert.Equal(await DescribeAsync(_source, id), await DescribeAsync(_target, id));
        }

        Assert.Equal(new StreamInfo("emptied", 4, 4), await _target.Streams.GetAsync("emptied"));
        Assert.DoesNotContain("emptied", await _source.AllAsync(Sql.CurrentPersistenceIds()));
    }

    /// <summary>
    /// A node with both plugins. The SQL journal has 606 events, gaps in its offsets, and three snapshots.
    /// </summary>
    [System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1001", Justification = "xunit calls DisposeAsync.")]
    public sealed class SqlSource : IAsyncLifetime
    {
        private readonly TestNodes _nodes = new();

        public Plugins Plugins { get; private set; } = null!;

        internal static Task<ActorSystem> StartAsync(TestNodes nodes)
        {
            string connection = $"""
                connection-string = "Data Source={nodes.Root.Replace('\\', '/')}/source.db;Pooling=False"
                provider-name = "SQLite.MS"
                auto-initialize = true
                """;
            return nodes.StartAsync(akka => akka
                .AddHocon($$"""
                    akka.persistence.journal.sql { {{connection}} }
                    akka.persistence.snapshot-store.sql { {{connection}} }
                    akka.persistence.query.journal.sql {
                      {{connection}}
                      write-plugin = akka.persistence.journal.sql
                      refresh-interval = 50ms
                      journal-sequence-retrieval { query-delay = 20ms, max-tries = 1, ask-timeout = 60s }
                    }
                    """, HoconAddMode.Prepend)
                .AddHocon(SqlPersistence.DefaultConfiguration, HoconAddMode.Append)
                .WithHarmonyDb(nodes.In("local"))
                .WithHarmonyPersistence());
        }

        public async Task InitializeAsync()
        {
            Plugins = new Plugins(await StartAsync(_nodes), "sql");
            await Plugins.WriteAsync("emptied", 1, "w", "x", "y", "z");
            await Plugins.WriteAsync("trimmed", 1, Enumerable.Range(1, 10).Select(n => $"event {n}"));
            for (int first = 1; first <= 200; first += 50)
            {
                foreach (string id in Ids[..3])
                {
                    await Plugins.WriteAsync(id, first, Enumerable.Range(first, 50)
                        .Select(object (n) => n % 2 == 0 ? Plugins.Tag($"{id}{n}", "even", id) : $"{id}{n}"));
                }
            }

            await Plugins.SaveAsync("a", 60, "older", Saved);
            await Plugins.SaveAsync("a", 180, "newer", Saved.AddDays(1));
            await Plugins.SaveAsync("emptied", 4, "all that is left", Saved);
            await Plugins.DeleteAsync("emptied", 4);
            await Plugins.DeleteAsync("trimmed", 4);
        }

        public async Task DisposeAsync() => await _nodes.DisposeAsync();
    }

    private sealed class ByIdOnly(SqlReadJournal sql, Predicate<EventEnvelope> isGiven)
        : ICurrentPersistenceIdsQuery, ICurrentEventsByPersistenceIdQuery
    {
        public Source<string, NotUsed> CurrentPersistenceIds() => sql.CurrentPersistenceIds();

        public Source<EventEnvelope,
        NotUsed> CurrentEventsByPersistenceId(string persistenceId, long fromSequenceNr, long toSequenceNr) =>
            sql.CurrentEventsByPersistenceId(persistenceId, fromSequenceNr, toSequenceNr).Where(isGiven);
    }
}
