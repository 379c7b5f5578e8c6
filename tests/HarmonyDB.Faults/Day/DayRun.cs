using System.Diagnostics;
using System.Text.Json;
using HarmonyDB.Archive;
using HarmonyDB.Faults.Day.Shop;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Day;

/// <summary>
/// <c>day</c>: an application with every feature goes through planned operations and faults. A problem is recorded, and
/// fails the run at its end.
/// </summary>
internal sealed class DayRun(
    Fleet fleet, Operations operations, Timeline timeline, Audit audit, MemoryMeter memory, DayOptions options)
{
    private const string Mark = "closed";

    // The database's hourly and daily work, which a long run must see several times.
    private const string SpedUp = "sessions.expire-after = 5m, hash-check.scan-interval = 10m";

    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan QuietEnd = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan DrainLimit = TimeSpan.FromMinutes(1);

    private long _closedAt;

    public static async Task<int> RunAsync(DayOptions options, CancellationToken cancellationToken)
    {
        if (options.Only.Except(Operations.All).Any())
        {
            throw new FormatException($"The operations are {string.Join(", ", Operations.All)}.");
        }

        Console.WriteLine($"day: a store of {options.StoreMebibytes} MiB, round trips of "
            + $"{options.RoundTrip.TotalMilliseconds} ms, flushes of {options.FlushTime.TotalMilliseconds} ms, "
            + $"{Transports.Of(options.Seed)}, seed {options.Seed}");
        using Site? site = TryBuildSite(options, out string? obstacle);
        if (site is null)
        {
            return Skip.Because($"day needs network namespaces, TUN devices, seccomp and cc: {obstacle}");
        }

        string root = Directory.CreateTempSubdirectory("harmony-day-").FullName;
        Console.WriteLine($"  the nodes' logs are in {root}");
        var timeline = new Timeline(Console.Out, Stopwatch.GetTimestamp);
        var audit = new Audit();
        DayNode[] nodes =
        [
            .. SettingsOfNodes(site, root, options)
                .Select((settings, i) => new DayNode(i, settings, site.Wrapper(i), timeline, audit)),
        ];
        try
        {
            using var fleet = new Fleet(nodes, timeline, options.Seed, cancellationToken);
            using var memory = new MemoryMeter(fleet, timeline);
            var operations = new Operations(site, fleet, timeline, options);
            await new DayRun(fleet, operations, timeline, audit, memory, options).RunAsync();
            DayFigures.Print(timeline, audit, operations.DownLogLines, memory.Growth(options.Length));
        }
        finally
        {
            // The logs stay, since they explain a missed target too.
            Array.ForEach(Directory.GetDirectories(root), data => Directory.Delete(data, recursive: true));
        }

        string[] problems = timeline.Problems;
        Console.WriteLine(problems is []
            ? "ok: calls and requests kept their limits, and the data and its archive are right"
            : $"{string.Join('\n', problems.Take(30))}\nFAILED: {problems.Length} problems, seed {options.Seed}");
        return problems is [] ? 0 : 1;
    }

    private static Site? TryBuildSite(DayOptions options, out string? obstacle)
    {
        try
        {
            obstacle = NetworkNamespaces.Obstacle();
            return obstacle is null ? new Site(options) : null;
        }
        catch (InvalidOperationException failure)
        {
            obstacle = failure.Message;
            return null;
        }
    }

    private static IEnumerable<ShopSettings> SettingsOfNodes(Site site, string root, DayOptions options)
    {
        string key = ArchiveOptions.NewKey();
        string hocon = $"transport = {Transports.Of(options.Seed)}\n{(options.IsLong ? SpedUp : "")}";
        string[] hosts = [.. Enumerable.Range(0, Site.Machines).Select(site.Network.PeerAddress)];
        return hosts.Select(
            (host, i) => new ShopSettings(root, $"n{i + 1}", host, hosts[..Fleet.UsualSize], key, hocon));
    }

    private async Task RunAsync()
    {
        if (!await TryAsync(operations.DeployAsync))
        {
            return;
        }

        fleet.Deadline = options.IsLong ? options.Length + Rest : TimeSpan.MaxValue;
        foreach (string name in Schedule())
        {
            if (!await TryAsync(() => operations.RunAsync(name)))
            {
                timeline.Begin("repair", PhaseKind.Fault);
                await TryAsync(operations.RepairAsync);
            }

            timeline.Print($"done; calls {timeline.Phases[^1].Calls}; requests {timeline.Phases[^1].Requests}");
            await RestAsync(Rest);
        }

        await RestAsync(options.Length - timeline.Elapsed);
        fleet.Deadline = TimeSpan.MaxValue;
        await TryAsync(CloseAsync);
        await TryAsync(RestoreAsync);
    }

    private IEnumerable<string> Schedule()
    {
        string[] round = options.Only is not [] ? options.Only : options.IsLong ? Operations.All : Operations.Short;
        return !options.IsLong ? round : Enumerable.Repeat(round, int.MaxValue)
            .SelectMany(names => names)
            .TakeWhile(_ => timeline.Elapsed < options.Length - QuietEnd);
    }

    private async Task RestAsync(TimeSpan duration)
    {
        if (timeline.Elapsed < options.Length)
        {
            timeline.Begin("rest", PhaseKind.Planned);
            await TryAsync(() => fleet.WaitAsync(duration));
            await TryAsync(memory.SampleAsync);
        }
    }

    private async Task CloseAsync()
    {
        timeline.Begin("audit", PhaseKind.Planned);
        fleet.IsOpen = false;
        _closedAt = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        Array.ForEach(fleet.Wanted, node => node.Send("close"));
        await fleet.UntilAsync("the load has ended", () => fleet.Wanted.All(node => node.ReplyTo("close") is not null));
        await memory.SampleAsync();
        await AuditAsync();
    }

    private async Task RestoreAsync()
    {
        DayNode node = fleet.Nodes[0];
        await fleet.AskAsync(node, $"mark {Mark}");
        timeline.Begin("restore", PhaseKind.Fault);
        Array.ForEach(fleet.Nodes, fleet.Kill);
        node.Wipe();
        var archive = new HarmonyArchive(
            new ArchiveOptions { Url = node.Settings.ArchiveDirectory, Keys = [node.Settings.ArchiveKey] });
        await archive.RestoreAsync(node.Settings.DataDirectory, new() { Mark = Mark });
        fleet.Start(node, isAlone: true);
        await fleet.UntilAsync("the restored node serves", () => node is { IsReady: true, Status.Leads: true });
        await AuditAsync();
    }

    // The projection, the worker and the reminders may still have work, so the books get time to agree.
    private async Task AuditAsync()
    {
        TimeSpan limit = timeline.Elapsed + DrainLimit;
        foreach (DayNode node in fleet.Wanted)
        {
            Books books = await ReadBooksAsync(node);
            while (audit.Violations(books, _closedAt) is not [] && timeline.Elapsed < limit)
            {
                await fleet.WaitAsync(TimeSpan.FromSeconds(1));
                books = await ReadBooksAsync(node);
            }

            Array.ForEach(audit.Violations(books, _closedAt), violation => timeline.Fail($"{node.Name}: {violation}"));
            string intact = await fleet.AskAsync(node, "ballast");
            if (intact != $"{options.StoreMebibytes * Ballast.ValuesPerMebibyte}")
            {
                timeline.Fail($"{node.Name} has only {intact} intact values of ballast.");
            }

            timeline.Say($"{node.Name} has {books.Journal.Count} events, {books.Reminded.Count} reminders, "
                + $"{books.Visits.Values.Sum()} visits and {books.JobRuns.Count} runs of the job");
        }

        // The nodes are killed next, which would hide a call that hangs.
        CallBegan[] open = timeline.OpenCalls;
        await fleet.UntilAsync("the calls have ended or are overdue", () => !timeline.OpenCalls.Intersect(open).Any());
    }

    private async Task<Books> ReadBooksAsync(DayNode node) =>
        JsonSerializer.Deserialize<Books>(await fleet.AskAsync(node, "books"))!;

    private async Task<bool> TryAsync(Func<Task> step)
    {
        try
        {
            await step();
            return true;
        }
        catch (Exception failure) when (failure is not OperationCanceledException)
        {
            timeline.Fail($"{failure.GetType().Name}: {failure.Message}");
            return false;
        }
    }
}
