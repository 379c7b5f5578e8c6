using System.Globalization;
using Akka.Configuration;
using HarmonyDB.Configuration;
using HarmonyDB.Testing;

namespace HarmonyDB.Simulation;

/// <summary>The settings of simulated nodes, read as those of real ones are, but for the list of members.</summary>
internal static class SimulatedSettings
{
    /// <summary>Largest entry that the log takes.</summary>
    public const int EntryBytesMaximum = (4 << 10) + LimitSettings.RequestOverheadBytes;

    /// <summary>The same on all nodes, so that any node can mount any volume.</summary>
    public const string DataDirectory = "/simulated/data";

    /// <summary>How many addresses there are.</summary>
    public const int NodesMaximum = 64;

    private static readonly string[] Addresses =
    [
        .. Enumerable.Range(0, NodesMaximum)
            .Select(i => string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{4001 + i}")),
    ];

    private static readonly NodeSettings Shared = Read(clusterId: "");

    /// <summary>The settings of a node.</summary>
    /// <param name="number">Which one, from 0.</param>
    /// <param name="seed">The settings of its seed.</param>
    /// <param name="clusterId">The pinned cluster id; 0 for none.</param>
    public static NodeSettings Of(int number, SeedSettings seed, ulong clusterId = 0)
    {
        string name = seed.Akka is null ? NameOf(number) : AddressOf(number);
        return (clusterId == 0 ? Shared : Read($"{clusterId:x16}")) with
        {
            Name = name,
            Self = Shared.Self with { Name = name, RaftAddress = AddressOf(number) },
            Discovery = Shared.Discovery with { IsOn = seed.Akka is not null },
            LogSegmentBytes = seed.LogSegmentBytes,
            Store = Shared.Store with { CheckpointInterval = TimeSpan.FromTicks(seed.CheckpointTicks) },
        };
    }

    /// <summary>The name of a node.</summary>
    public static string NameOf(int number) => string.Create(CultureInfo.InvariantCulture, $"n{number + 1}");

    /// <summary>The address of a node.</summary>
    public static string AddressOf(int number) => Addresses[number];

    private static NodeSettings Read(string clusterId) => NodeSettings.From(ConfigurationFactory.ParseString($$"""
        harmony.store.reverify-after = off # It reads the real clock. NodeDisk.Evict takes its place.
        harmony {
          name = {{NameOf(0)}}
          data-dir = {{HoconPath.Quote(DataDirectory)}}
          cluster.id = "{{clusterId}}"
          cluster.members = [
            { name = {{NameOf(0)}}, raft-address = "{{AddressOf(0)}}" }
            { name = other, raft-address = "127.0.0.1:3999" }
          ]
          limits.max-request-bytes = 4KiB
          raft.max-append-bytes = 4KiB
          log.segment-bytes = 128KiB
          store.max-readers = 16
        }
        """));
}
