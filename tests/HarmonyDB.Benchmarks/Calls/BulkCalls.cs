using System.Diagnostics;
using HarmonyDB.Benchmarks.Calls.Rows;
using HarmonyDB.Client;
using HarmonyDB.Collections;

namespace HarmonyDB.Benchmarks.Calls;

/// <summary>The calls on a whole dictionary. A round makes each once, with one caller, on a new dictionary.</summary>
internal sealed class BulkCalls(IHarmonyDb database, SqlSession? sql, CallsOptions options, CancellationToken token)
{
    private const string Load = "load";
    private const string DropIndex = "drop-index";
    private const string Build = "build";
    private const string Drop = "drop";
    private const int WarmUpSize = 5_000;

    private static readonly (string Name, Targets Targets)[] Calls =
        [(Load, new(2.5, 1)), (DropIndex, default), (Build, new(0.4, 0.25)), (Drop, new(1, 1))];

    private static readonly DictionaryDefinition<string, Customer> Loaded = new("loaded");
    private static readonly IndexDefinition<Customer, string> ByEmail = new(Loaded, "email", c => c.Email, true);
    private static readonly IndexDefinition<Customer, DateTimeOffset> ByDay = new(Loaded, "day", c => c.Day);
    private static readonly IndexDefinition<Customer, DateTimeOffset> Added = new(Loaded, "added", c => c.Day);

    private readonly bool _rebuilds = options.Wants(DropIndex) || options.Wants(Build);

    public static IEnumerable<string> Names => Calls.Select(call => call.Name);

    /// <summary>Times those that are wanted.</summary>
    public async Task MeasureAsync(string way, DataSet data, CallWarmUp warmUp, CallsReport report)
    {
        if (!Names.Any(options.Wants))
        {
            return;
        }

        await warmUp.RunAsync(Load, async () =>
        {
            await OursAsync(new DataSet(WarmUpSize));
            await PeerAsync(new DataSet(WarmUpSize));
        });
        var rounds = await Rounds.RunAsync(options, () => OursAsync(data), () => PeerAsync(data));
        if (rounds.Any(round => round.Peer is { } peer && peer.Content != round.Ours.Content))
        {
            throw new InvalidOperationException($"{Load}, {way}, {data.Size} entries: the peer has other entries.");
        }

        foreach ((string name, Targets targets) in Calls.Where(call => options.Wants(call.Name)))
        {
            CellRound[] times = [.. rounds.Select(round => new CellRound(round.Ours[name], round.Peer?[name]))];
            report.Add(new Cell(name, way, data.Size, 1), times, targets, answerGrows: name is Load or Build);
        }
    }

    private async Task<Timings> OursAsync(DataSet data)
    {
        var collections = new HarmonyCollections(database, ByEmail, ByDay);
        HarmonyDictionary<string, Customer> entries = collections.Open(Loaded);
        int[] order = data.Shuffled();
        var timings = new Timings();
        await timings.TimeAsync(Load, () => entries.LoadAsync(DictionaryRows.EntriesOf(data, order), null, token));
        if (_rebuilds)
        {
            await TimeDropAsync(DropIndex, () => collections.DropAsync(ByDay, token));
            collections = new HarmonyCollections(database, ByEmail, Added);
            entries = collections.Open(Loaded);
            await timings.TimeAsync(Build, () => collections.BuildIndexAsync(Added, null, token));
        }

        timings.Content = (await entries.CountAsync(token))
            .Then(await Digest.OfAsync(entries.FindAsync(_rebuilds ? Added : ByDay, data.Day(0), token), Digest.Of));
        await TimeDropAsync(Drop, () => collections.DropAsync(Loaded, token));
        return timings;

        // The second call returns once all is deleted, so that no deletion runs beside the next measurement.
        async Task TimeDropAsync(string name, Func<Task> drop)
        {
            await timings.TimeAsync(name, drop);
            await drop();
        }
    }

    private async Task<Timings?> PeerAsync(DataSet data)
    {
        if (sql is null)
        {
            return null;
        }

        int[] order = data.Shuffled();
        var timings = new Timings();
        await sql.ExecuteAsync(DictionaryRows.Schema("loaded"));
        await timings.TimeAsync(Load, () => sql.InsertAsync("loaded", DictionaryRows.TableRowsOf(data, order)));
        if (_rebuilds)
        {
            await timings.TimeAsync(DropIndex, () => sql.ExecuteAsync("DROP INDEX loaded_day"));
            await timings.TimeAsync(Build, () => sql.ExecuteAsync(DictionaryRows.DayIndex("loaded")));
        }

        timings.Content = (await sql.ReadAsync("SELECT count(*) FROM loaded", Digest.NumberRow)).Then(
            await sql.ReadAsync(
                "SELECT key, body FROM loaded WHERE day = @a ORDER BY key", Digest.EntryRow, data.Day(0).UtcTicks));
        await timings.TimeAsync(Drop, () => sql.ExecuteAsync("DROP TABLE loaded"));
        return timings;
    }

    private sealed class Timings
    {
        private readonly Dictionary<string, double> _microseconds = [];

        /// <summary>The digest of the count and of one day's entries, before the drop.</summary>
        public long Content { get; set; }

        public double this[string name] => _microseconds[name];

        public async Task TimeAsync(string name, Func<Task> call)
        {
            long started = Stopwatch.GetTimestamp();
            await call();
            _microseconds[name] = Stopwatch.GetElapsedTime(started).TotalMicroseconds;
        }
    }
}
