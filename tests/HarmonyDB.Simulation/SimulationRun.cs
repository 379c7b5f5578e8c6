using System.Diagnostics;
using System.Reflection;
using HarmonyDB.Testing;

namespace HarmonyDB.Simulation;

/// <summary>Runs many seeds, and says what they came to.</summary>
internal sealed class SimulationRun(RunOptions options, TextWriter output)
{
    private const int FloorSeeds = 100;
    private const int CanarySeeds = 20;
    private const int CanaryNodes = 3;
    private const int AkkaSeedInterval = 5;

    private static readonly TimeSpan CanaryDuration = TimeSpan.FromSeconds(5);

    private readonly object _gate = new();
    private readonly FaultCounters _faults = new();
    private readonly List<ulong> _failed = [];
    private readonly List<string> _procedures = [];
    private long _simulatedTicks;
    private long _operations;
    private long _acknowledged;
    private long _elections;
    private long _crashes;
    private long _messages;
    private long _steps;
    private long _states;
    private long _damageFound;
    private long _rejoins;
    private long _repairs;
    private long _delegated;
    private long _leaseReads;
    private long _refused;
    private ulong _traces;
    private int _next;
    private int _clean;

    /// <summary>Runs them.</summary>
    /// <returns>The exit code: 0 if nothing was found.</returns>
    public int Run()
    {
        var clock = Stopwatch.StartNew();
        Thread[] threads = [.. Enumerable.Range(0, options.Jobs).Select(_ => new Thread(Work))];
        Array.ForEach(threads, t => t.Start());
        Array.ForEach(threads, t => t.Join());
        clock.Stop();
        TimeSpan cpuTime = Environment.CpuUsage.TotalTime;
        if (options.Traces && _failed.Count == 0)
        {
            SeedRun.Explain(SettingsOf(options.Seeds - 1), int.MaxValue, output);
        }

        Report(clock.Elapsed, cpuTime);
        if (options.Canary != Canary.None)
        {
            output.WriteLine(_failed.Count > 0
                ? $"The canary {options.Canary} was found."
                : $"FAILED: the canary {options.Canary} was not found.");
            return _failed.Count > 0 ? 0 : 1;
        }

        return _failed.Count == 0 && (CanariesAreFound() & FloorsAreMet()) ? 0 : 1;
    }

    private static string Commit() =>
        typeof(SimulationRun).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion
        ?? "unknown";

    // M2: a run that finds nothing says something only if it would have found what is there.
    private bool CanariesAreFound()
    {
        bool all = true;
        foreach (Canary canary in Enum.GetValues<Canary>().Where(c => c != Canary.None))
        {
            int seed = Enumerable.Range(1, CanarySeeds).FirstOrDefault(
                s => SeedRun.Run(SeedSettings.Draw((ulong)s, CanaryNodes, CanaryDuration, canary)).Failure is not null);
            output.WriteLine(seed > 0
                ? $"canary {canary}: found by seed {seed}"
                : $"FAILED: canary {canary} was not found in {CanarySeeds} seeds");
            all &= seed > 0;
        }

        return all;
    }

    // M3: nor does it if hardly anything happened. Small runs are for looking at one seed, and prove nothing.
    private bool FloorsAreMet()
    {
        if (options.HasRepairs)
        {
            return options.Seeds < FloorSeeds / 5 || Floor("repairs", _repairs, options.Seeds);
        }

        if (options is { HasReadLeases: true, Seeds: >= FloorSeeds / 5 })
        {
            return Floor("reads under a lease", _leaseReads, 5 * options.Seeds * options.Duration.TotalSeconds);
        }

        if (options.Seeds < FloorSeeds)
        {
            return true;
        }

        double seconds = options.Seeds * options.Duration.TotalSeconds;
        bool all = Floor("operations", _operations, 200 * seconds)
            & Floor("acknowledged operations", _acknowledged, _operations * 0.5)
            & Floor("delegated batches", _delegated, seconds)
            & Floor("refused writes", _refused, seconds)
            & Floor("elections", _elections, seconds / 10)
            & Floor("crashes", _crashes, seconds / 10)
            & Floor("damage that was found", _damageFound, seconds / 150)
            & Floor("rejoins after damage", _rejoins, seconds / 150)
            & Floor("procedures of the operator", _procedures.Count, seconds / 50);
        foreach (FaultKind kind in Enum.GetValues<FaultKind>().Except(options.IsLifecycle ? SeedSettings.Listed : []))
        {
            all &= Floor(Name(kind), _faults[kind], seconds / 150);
        }

        return all;
    }

    private bool Floor(string what, double count, double floor)
    {
        if (count < floor)
        {
            output.WriteLine(FormattableString.Invariant($"FAILED: only {count:F0} {what}; the floor is {floor:F0}"));
        }

        return count >= floor;
    }

    private SeedSettings SettingsOf(int number)
    {
        ulong seed = options.From + (ulong)number;
        int nodes = options.Nodes[(int)(seed % (ulong)options.Nodes.Count)];
        SeedSettings settings = options.IsLifecycle || seed % AkkaSeedInterval == 0
            ? SeedSettings.DrawForAkka(seed, nodes, options.Duration, options.Canary)
            : SeedSettings.Draw(seed, nodes, options.Duration, options.Canary);
        settings = options.HasReadLeases ? settings.WithReadLeases() : settings;
        settings = options.HasRepairs ? settings.WithRepairs() : settings;
        return options.HasStreams ? settings with { HasStreams = true } : settings;
    }

    private void Work()
    {
        while (true)
        {
            int number = Interlocked.Increment(ref _next) - 1;
            if (number >= options.Seeds || _failed.Count >= options.MaxFailures)
            {
                return;
            }

            SeedSettings settings = SettingsOf(number);
            (SeedResult? result, string? failure) = SeedRun.Run(settings);
            lock (_gate)
            {
                if (result is not null)
                {
                    Add(result);
                }
                else
                {
                    Tell(settings, failure!);
                }
            }
        }
    }

    private void Add(SeedResult result)
    {
        _clean++;
        _simulatedTicks += result.SimulatedTicks;
        _operations += result.Operations;
        _acknowledged += result.Acknowledged;
        _elections += result.Elections;
        _crashes += result.Crashes;
        _messages += result.Messages;
        _steps += result.Steps;
        _states += result.States;
        _damageFound += result.DamageFound;
        _rejoins += result.Rejoins;
        _repairs += result.Repairs;
        _delegated += result.Delegated;
        _leaseReads += result.LeaseReads;
        _refused += result.Refused;
        _faults.Add(result.Faults);
        _procedures.AddRange(result.Procedures);

        // Seeds end in any order.
        _traces = unchecked(_traces + result.TraceHash);
    }

    private void Tell(SeedSettings settings, string failure)
    {
        _failed.Add(settings.Seed);
        output.WriteLine($"FAILED: seed {settings.Seed}, {settings.Nodes} nodes, commit {Commit()}: {failure}");
        if (options.Canary == Canary.None)
        {
            output.WriteLine($"  faults: {string.Join(' ', settings.Faults.Order())}");
            output.WriteLine(
                $"  again: --seeds 1 --from {settings.Seed} --nodes {settings.Nodes} --seconds "
                + $"{settings.DurationTicks / TimeSpan.TicksPerSecond}"
                + (settings.HasStreams ? " --streams" : "")
                + (settings.HasReadLeases ? " --leases" : "")
                + (settings.HasRepairs ? " --repairs" : "")
                + (settings.Akka is null ? "" : " --lifecycle"));
            if (_failed.Count == 1)
            {
                SeedRun.Explain(settings, options.Traces ? int.MaxValue : SeedRun.LastEvents, output);
            }
        }
    }

    private void Report(TimeSpan elapsed, TimeSpan cpuTime)
    {
        var figures = new Figures();
        double hours = (double)_simulatedTicks / TimeSpan.TicksPerHour;
        figures.Add("sim-seeds", _clean, "seeds");
        figures.Add("sim-seeds-failed", _failed.Count, "seeds");
        figures.Add("sim-hours", hours, "h");
        figures.Add("sim-elapsed", elapsed.TotalSeconds, "s");
        figures.Add("sim-speed", hours * 3600 / elapsed.TotalSeconds / options.Jobs, "x");
        figures.Add("sim-speed-cpu", hours / cpuTime.TotalHours, "x");
        figures.Add("sim-operations", _operations, "operations");
        figures.Add("sim-acknowledged", _acknowledged, "operations");
        figures.Add("sim-delegated", _delegated, "batches");
        figures.Add("sim-lease-reads", _leaseReads, "reads");
        figures.Add("sim-refused", _refused, "writes");
        figures.Add("sim-elections", _elections, "elections");
        figures.Add("sim-crashes", _crashes, "crashes");
        figures.Add("sim-messages", _messages, "messages");
        figures.Add("sim-steps", _steps, "steps");
        figures.Add("sim-states", _states, "states");
        figures.Add("sim-damage-found", _damageFound, "stops");
        figures.Add("sim-damage-rejoins", _rejoins, "folders");
        figures.Add("sim-damage-repairs", _repairs, "stores");
        foreach (FaultKind kind in Enum.GetValues<FaultKind>())
        {
            figures.Add($"sim-fault-{Name(kind)}", _faults[kind], "faults");
        }

        foreach ((string name, int count) in _procedures.Order(StringComparer.Ordinal).CountBy(name => name))
        {
            figures.Add($"sim-operator-{Name(name)}", count, "times");
        }

        figures.Print(output);
        output.WriteLine($"All that happened, as one hash: {_traces:x16}");
    }

    private static string Name(FaultKind kind) => Name(kind.ToString());

    private static string Name(string identifier) =>
        string.Concat(identifier.Select(
            (c, i) => char.IsUpper(c) && i > 0 ? "-" + char.ToLowerInvariant(c) : char.ToLowerInvariant(c).ToString()));
}
