using System.Diagnostics;
using System.Net;
using HarmonyDB.Benchmarks.Calls.Rows;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Calls;

/// <summary>Times the console's pages and the common commands against a server. They have no peer.</summary>
internal sealed class OperatorCalls(CallsOptions options)
{
    private static readonly string Stream = StreamRows.StreamName(1);
    private static readonly string Tag = StreamRows.TagOf(1);
    private static readonly Fixture[] Dictionary = [DictionaryRows.Entries];
    private static readonly Fixture[] Queue = [QueueRows.Queue];
    private static readonly Fixture[] Collections = [.. Dictionary, .. Queue];
    private static readonly Fixture[] Journal = [StreamRows.Journal];

    private static readonly (string Name, Fixture[] Fixtures, Func<ConsolePages, HarmonyData, Task> Load)[] Pages =
    [
        ("console-collections", Collections, (pages, _) => pages.CollectionsAsync()),
        ("console-dictionary", Dictionary, (pages, db) => pages.CollectionAsync(db.EntriesDefinition.Name)),
        ("console-queue", Queue, (pages, db) => pages.CollectionAsync(db.QueueDefinition.Name)),
        ("console-keys", Collections, (pages, _) => pages.KeysAsync()),
        ("console-journal", Journal, (pages, db) => pages.JournalAsync(db.Journal)),
        ("console-stream", Journal, (pages, db) => pages.JournalAsync(db.Journal, Stream)),
        ("console-tag", Journal, (pages, db) => pages.JournalAsync(db.Journal, tag: Tag)),
        ("console-search-streams", Journal, (pages, db) => pages.FindStreamsAsync(db.Journal, "absent")),
    ];

    private static readonly (string Name, Fixture[] Fixtures, Func<HarmonyData, string> Line)[] Commands =
    [
        ("command-status", [], _ => "status"),
        ("command-status-cluster", [], _ => "status --cluster"),
        ("command-get", Dictionary, db => $"get {PrefixOf(db)}definition"),
        ("command-get-100", Dictionary, db => $"get --prefix {PrefixOf(db)} --limit 100"),
        ("command-get-count", Dictionary, db => $"get --prefix {PrefixOf(db)} --count-only"),
        ("command-collections-list", Collections, _ => "collections list"),
        ("command-collections-get", Dictionary, db => $"collections get {db.EntriesDefinition.Name} {DataSet.Key(1)}"),
        ("command-collections-get-20", Dictionary, db => $"collections get {db.EntriesDefinition.Name} --limit 20"),
        ("command-collections-queue-20", Queue, db => $"collections get {db.QueueDefinition.Name} --limit 20"),
        ("command-collections-export", Dictionary, db => $"collections export {db.EntriesDefinition.Name}"),
        ("command-journal-stats", Journal, db => $"journal stats --journal {db.Journal}"),
        ("command-journal-ids", Journal, db => $"journal ids --journal {db.Journal}"),
        ("command-journal-events", Journal, db => $"journal events {Stream} --journal {db.Journal}"),
        ("command-journal-tag", Journal, db => $"journal events --tag {Tag} --last 10 --journal {db.Journal}"),
        ("command-journal-snapshots", Journal, db => $"journal snapshots {Stream} --journal {db.Journal}"),
    ];

    public static IEnumerable<string> Names => All.Select(row => row.Name);

    /// <summary>The data that the wanted rows need.</summary>
    public IEnumerable<Fixture> Fixtures => All.Where(row => options.Wants(row.Name)).SelectMany(row => row.Fixtures);

    private static IEnumerable<(string Name, Fixture[] Fixtures)> All =>
        Pages.Select(page => (page.Name, page.Fixtures)).Concat(Commands.Select(row => (row.Name, row.Fixtures)));

    /// <summary>Times those that are wanted.</summary>
    public async Task MeasureAsync(
        Deployment deployment, HarmonyData db, CallWarmUp warmUp, CallsReport report, CancellationToken token)
    {
        NodeProcess server = deployment.Servers!.Nodes[0];
        NetworkCredential user = deployment.User!;
        foreach (var page in Pages.Where(page => options.Wants(page.Name)))
        {
            using var pages = new ConsolePages(server.Endpoint, token);
            await pages.LogInAsync(user);
            await warmUp.RunAsync(page.Name, () => page.Load(pages, db));
            await TimeAsync(page.Name, () => page.Load(pages, db));
        }

        foreach (var command in Commands.Where(command => options.Wants(command.Name)))
        {
            await TimeAsync(command.Name, () => HarmonyCommand.RunAsync(server, user, command.Line(db)));
        }

        async Task TimeAsync(string name, Func<Task> call)
        {
            List<double> milliseconds = [];
            do
            {
                token.ThrowIfCancellationRequested();
                long started = Stopwatch.GetTimestamp();
                await call();
                milliseconds.Add(Stopwatch.GetElapsedTime(started).TotalMilliseconds);
            }
            while (milliseconds.Count < options.Rounds && milliseconds.Sum() < options.CellLimit.TotalMilliseconds);

            report.AddMilliseconds(new Cell(name, deployment.Way, db.Data.Size, 1), Quantile.Median(milliseconds));
        }
    }

    private static string PrefixOf(HarmonyData db) => ConsolePages.PrefixOf(db.EntriesDefinition.Name);
}
