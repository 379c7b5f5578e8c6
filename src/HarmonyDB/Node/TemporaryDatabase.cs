using Akka.Actor;
using Akka.Cluster;
using HarmonyDB.Actors;
using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;
using HarmonyDB.Telemetry;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Node;

/// <summary>Safeguards against mistaking a temporary database for the persistent one.</summary>
internal static class TemporaryDatabase
{
    /// <summary>
    /// The error for a temporary database that has other nodes. Each of them would have different data.
    /// </summary>
    public const string HasNoPeers = "harmony.temporary is on, and a temporary database is a single node, without "
        + "other members or other Akka.Cluster nodes. Turn it off, or test a cluster with HarmonyDB.TestKit.";

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>Makes its directory, and warns if the configured one has a database.</summary>
    public static TemporaryDirectory CreateDirectory(DatabaseSetup setup, NodeLog log)
    {
        var directory = TemporaryDirectory.Create();
        string configured = setup.Settings.DataDirectory;
        bool hidesData = configured.Length > 0 && File.Exists(NodeFiles.StorePath(configured));
        log.Temporary(
            hidesData ? LogLevel.Warning : LogLevel.Information,
            $"{setup.WithOwnPaths("harmony.temporary")} is on: this database starts empty in "
            + $"'{directory.DataDirectory}', has no archive or backups, and is deleted when it stops."
            + (hidesData ? $" The database in '{configured}' is not used, and stays unchanged." : ""));
        return directory;
    }

    /// <summary>Stops the node once its Akka.Cluster has another node, which the settings cannot rule out.</summary>
    public static void StopUnlessAlone(ActorSystem system, DatabaseSetup setup, IActorRef supervisor)
    {
        var checks = new Cancelable(system.Scheduler);
        system.Scheduler.Advanced.ScheduleRepeatedly(CheckInterval, CheckInterval, Check, checks);

        void Check()
        {
            if (Cluster.Get(system).State.Members.Count > 1)
            {
                checks.Cancel();
                supervisor.Tell(new StopNode(setup.WithOwnPaths(HasNoPeers)), ActorRefs.NoSender);
            }
        }
    }
}
