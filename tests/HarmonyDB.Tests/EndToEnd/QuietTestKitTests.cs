using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using HarmonyDB.Client;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>What an application's test sees in the log of the test kit's nodes.</summary>
[Trait("Speed", "Slow")]
public sealed class QuietTestKitTests
{
    private static readonly ConcurrentQueue<string> Lines = [];

    // These report the load of the machine.
    private static readonly string[] Delays = ["The Raft tick fired", "The disk ", "heartbeat", "Slow "];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Cluster_FromStartToDisposal_LogsNoWarningAndNoDeadLetter(bool fromAkkaCluster)
    {
        Lines.Clear();
        ConcurrentBag<string> shutDown = [];
        TestCluster cluster = await TestCluster.StartAsync(new()
        {
            StableLeader = true,
            NodesWithoutData = 1,
            MembersFromAkkaCluster = fromAkkaCluster,
            Hocon = $"""
                akka.loggers = ["{typeof(Recorder).AssemblyQualifiedName}"]
                akka.cluster.failure-detector.acceptable-heartbeat-pause = 1m
                """,
            NodeStarted = node => CoordinatedShutdown.Get(node.System).AddTask("service-stop", "write", async () =>
            {
                await node.Database.PutAsync("last"u8.ToArray(), "write"u8.ToArray());
                shutDown.Add(node.Name);
                return Akka.Done.Instance;
            }),
        });
        await using (cluster)
        {
            cluster["n1"].System.Log.Warning("The recorder works.");
            await Task.WhenAll(cluster.Nodes.Select(node => node.Database.PutAsync("k"u8.ToArray(), "v"u8.ToArray())));
        }

        string log = string.Join('\n', Lines.Where(line => !Delays.Any(line.Contains)));
        Assert.True(log == "The recorder works.", log);
        Assert.Equal(fromAkkaCluster ? 0 : 4, shutDown.Count);
    }

    private sealed class Recorder : ReceiveActor
    {
        public Recorder()
        {
            Context.System.EventStream.Subscribe(Self, typeof(DeadLetter));
            Receive<InitializeLogger>(_ => Sender.Tell(new LoggerInitialized()));
            Receive<LogEvent>(logged => Lines.Enqueue($"{logged.Message}"));
            Receive<DeadLetter>(letter =>
            {
                if (letter.Message.GetType().Assembly == typeof(HarmonyDb).Assembly)
                {
                    Lines.Enqueue($"{letter}");
                }
            });
        }
    }
}
