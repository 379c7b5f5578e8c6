using System.Diagnostics;

namespace HarmonyDB.Faults.Applications;

/// <summary>When each acquisition of a lease was certainly held, and when each singleton ran.</summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class Ledger
{
    private const string Singleton = "the singleton";

    private readonly Lock _lock = new();

    // A singleton's token is the time of its start.
    private readonly SortedDictionary<(string Lease, long Token), Tenure> _tenures = [];
    private readonly Dictionary<ApplicationProcess, long> _running = [];
    private readonly List<string> _problems = [];

    public void Add(ApplicationProcess node, Report report)
    {
        lock (_lock)
        {
            if (report is HeldReport held)
            {
                Tenure tenure = _tenures.GetValueOrDefault((held.Lease, held.Token)) ?? new Tenure(node, held.After, 0);
                _tenures[(held.Lease, held.Token)] = tenure with { Until = held.Before };
                _problems.AddRange(
                    tenure.Node == node ? [] : [$"{node} and {tenure.Node} had the token {held.Token}."]);
            }
            else if (report is SingletonReport singleton)
            {
                EndSingleton(node, singleton.At);
                _running.Remove(node);
                if (singleton.Runs)
                {
                    _running[node] = singleton.At;
                    _tenures[(Singleton, singleton.At)] = new Tenure(node, singleton.At, long.MaxValue);
                }
            }
        }
    }

    /// <summary>A node's process has ended, or is paused: its singleton does nothing from this time on.</summary>
    /// <returns>The start of that singleton; 0 if the node has none.</returns>
    public long EndSingleton(ApplicationProcess node, long at)
    {
        lock (_lock)
        {
            if (_running.TryGetValue(node, out long start) && _tenures[(Singleton, start)] is var tenure)
            {
                _tenures[(Singleton, start)] = tenure with { Until = Math.Min(tenure.Until, at) };
            }

            return start;
        }
    }

    /// <summary>The start of the singleton that a node has not reported as stopped; else 0.</summary>
    public long SingletonOn(ApplicationProcess node) => EndSingleton(node, long.MaxValue);

    /// <summary>The node of the latest singleton, if that runs.</summary>
    public ApplicationProcess? SingletonNode() =>
        Of(Singleton) is [.., { Until: long.MaxValue } last] ? last.Node : null;

    /// <summary>The latest holder of a lease, if it has held it after a time.</summary>
    public ApplicationProcess? HolderOf(string lease, long since) =>
        Of(lease) is [.., var last] && last.Until > since ? last.Node : null;

    public int Singletons => Of(Singleton).Length;

    public int AcquisitionsOf(string lease) => Of(lease).Length;

    /// <summary>Adds a holder with a token below all others, which has the lease until now.</summary>
    public void Forge(string lease) => Add(Of(lease)[0].Node, new HeldReport(lease, 0, Stopwatch.GetTimestamp(), 0));

    /// <summary>Every tenure that had not ended when the one with the next token began.</summary>
    public IReadOnlyList<string> Problems()
    {
        lock (_lock)
        {
            return
            [
                .. _problems.Distinct(),
                .. from pair in _tenures.Zip(_tenures.Skip(1))
                   let earlier = pair.First.Value
                   let later = pair.Second.Value
                   where pair.First.Key.Lease == pair.Second.Key.Lease && earlier.Until > later.From
                   select $"{earlier.Node} still had {pair.First.Key.Lease} "
                       + $"{Stopwatch.GetElapsedTime(later.From, earlier.Until).TotalMilliseconds:F0} ms after "
                       + $"{later.Node} got it.",
            ];
        }
    }

    private Tenure[] Of(string lease)
    {
        lock (_lock)
        {
            return [.. _tenures.Where(tenure => tenure.Key.Lease == lease).Select(tenure => tenure.Value)];
        }
    }

    private sealed record Tenure(ApplicationProcess Node, long From, long Until);
}
