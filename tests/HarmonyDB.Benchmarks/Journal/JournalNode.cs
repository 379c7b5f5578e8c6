using System.Collections.Concurrent;
using System.Globalization;
using Akka.Actor;
using HarmonyDB.Benchmarks.Adapters;
using HarmonyDB.Benchmarks.Reads;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Persistence;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Journal;

/// <summary>
/// A process of the journal, read and archive benchmarks: a member with default settings, and actors beside it. It runs
/// the load that each line of its input names.
/// </summary>
internal static class JournalNode
{
    public const string Verb = "journal-node";

    public static async Task<int> RunAsync(Arguments arguments)
    {
        MemoryLimit.Enter(arguments.Text("--cgroup", ""));
        IEnumerable<string> members = arguments.Text("--ports", "").Split(',')
            .Select((port, i) => $"{{ name = n{i}, raft-address = \"127.0.0.1:{port}\" }}");
        ActorSystem system = HarmonyConfig.CreateActorSystem(HarmonyConfig.Parse($$"""
            akka { loglevel = ERROR, stdout-loglevel = ERROR }
            akka.persistence.journal.plugin = "{{HarmonyPersistence.JournalId}}"
            akka.persistence.snapshot-store.plugin = "{{HarmonyPersistence.SnapshotStoreId}}"
            harmony {
              name = n{{arguments.Number("--member", 0, 0, 2)}}
              data-dir = {{HoconPath.Quote(arguments.Text("--dir", ""))}}
              cluster { members = [{{string.Join(", ", members)}}], join = {{arguments.Text("--join", "off")}} }
            }
            {{arguments.Text("--hocon", "")}}
            """));
        HarmonyPersistence.Get(system);
        var actors = new ActorLoads(system);
        var streams = new StreamLoads(HarmonyDb.Connect(system).WithTimeout(TimeSpan.FromMinutes(1)));
        var linearizable = new HarmonyReads(HarmonyDb.Connect(system), ReadConsistency.Linearizable);
        var local = new HarmonyReads(HarmonyDb.Connect(system), ReadConsistency.Local);
        var caches = new ConcurrentDictionary<string, CacheReads>();
        while (await LineProcess.ReadCommandAsync() is { } line)
        {
            double[] figures = line.Split(' ', 2) switch
            {
                ["linearizable", var command] => await linearizable.RunAsync(command),
                ["used-bytes"] => [HarmonyDb.Get(system).LocalNode.Files.MeasureSpace().UsedBytes],
                ["local", var command] => await local.RunAsync(command),
                ["cache", var rest] when rest.Split(' ', 2) is [var kind, var command] =>
                    await caches.GetOrAdd(kind, CacheReads.Of, HarmonyDb.Connect(system)).RunAsync(command),
                _ => await streams.TryRunAsync(line) ?? await actors.RunAsync(line),
            };
            Console.WriteLine($"@{string.Join(' ', figures.Select(f => f.ToString(CultureInfo.CurrentCulture)))}");
        }

        await system.Terminate();
        return 0;
    }
}
