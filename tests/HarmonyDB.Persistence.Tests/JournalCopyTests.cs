using System.Collections.Immutable;
using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Persistence.Sql;
using Akka.Persistence.Sql.Query;
using Akka.Streams.Dsl;
using HarmonyDB.Client;
using HarmonyDB.Hosting;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>Copies from Akka.Persistence.Sql on SQLite.</summary>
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
        AdditionalPersistenceIds = ["emptied"],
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

        Assert.Equal(new JournalCopyProgress(106, 3, totals.PersistenceIds, 0, keepsOffsets), totals);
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
    public void Copy_FromAJournalWithEventAdapters_IsRejected()
    {
        string adapted = Plugins.Add(_source.System, WordsAdapter.Settings).JournalId;
        Assert.Throws<ConfigurationException>(
            () => new JournalCopy(_source.System, Options with { JournalPluginId = adapted }));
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

        public async Task InitializeAsync()
        {
            string connection = $"""
                connection-string = "Data Source={_nodes.Root.Replace('\\', '/')}/source.db;Pooling=False"
                provider-name = "SQLite.MS"
                auto-initialize = true
                """;
            ActorSystem system = await _nodes.StartAsync(akka => akka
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
                .WithHarmonyDb(_nodes.In("local"))
                .WithHarmonyPersistence());
            Plugins = new Plugins(system, "sql");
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
