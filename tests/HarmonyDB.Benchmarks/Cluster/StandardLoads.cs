using HarmonyDB.Benchmarks.Cluster.Load;

namespace HarmonyDB.Benchmarks.Cluster;

/// <summary>The loads that clusters are compared under, by name.</summary>
internal sealed class StandardLoads
{
    public const int Keys = 100_000;
    public const int ManyInFlight = 1_000;

    /// <summary>Makes them.</summary>
    /// <param name="valueBytes">Bytes of each value.</param>
    /// <param name="only">Those that are wanted; none for all.</param>
    /// <exception cref="FormatException">There is no such load.</exception>
    public StandardLoads(int valueBytes, IReadOnlyList<string> only)
    {
        var value = new byte[valueBytes];
        new Random(1).NextBytes(value);
        var put = RequestTemplate.Put(value);
        var get = RequestTemplate.Get(valueBytes, serializable: false);
        Puts = Load(ManyInFlight, put);
        var all = new Dictionary<string, Workload>
        {
            ["put-1000"] = Puts,
            ["put-1"] = Load(1, put),
            ["range-lin"] = Load(ManyInFlight, get),
            ["range-lin-1"] = Load(1, get),
            ["range-ser"] = Load(ManyInFlight, RequestTemplate.Get(valueBytes, serializable: true)),
            ["mixed-peak"] = Load(ManyInFlight, put, get),
        };
        Wanted = only.FirstOrDefault(name => !all.ContainsKey(name)) is { } unknown
            ? throw new FormatException($"'{unknown}' is no load; there are {string.Join(", ", all.Keys)}.")
            : all.Where(load => only.Count == 0 || only.Contains(load.Key)).ToDictionary();
    }

    /// <summary>Puts of random keys, many at a time.</summary>
    public Workload Puts { get; }

    /// <summary>A put of every key.</summary>
    public Workload Fill => Puts with { InOrder = true };

    /// <summary>Those that were asked for.</summary>
    public IReadOnlyDictionary<string, Workload> Wanted { get; }

    private static Workload Load(int inFlight, params RequestTemplate[] templates) =>
        new() { Templates = templates, Keys = Keys, InFlight = inFlight };
}
