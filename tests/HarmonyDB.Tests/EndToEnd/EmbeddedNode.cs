using System.Text;
using Akka.Actor;
using Akka.Configuration;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Testing;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>A member of the test kit, with keys and values as text.</summary>
internal sealed record EmbeddedNode(TestNode Node)
{
    public string Name => Node.Name;

    public ActorSystem System => Node.System;

    public HarmonyDb Database => (HarmonyDb)Node.Database;

    /// <summary>Starts a node outside any <see cref="TestCluster"/>, at its raft-address.</summary>
    /// <exception cref="Exception">What <see cref="HarmonyDb.Get"/> throws; the system has ended then.</exception>
    public static async Task<EmbeddedNode> StartAsync(Config config, LeaderKeeper? keeper = null)
    {
        var settings = NodeSettings.From(config);
        TestNode node = await TestNode.StartAsync(
            settings.Name, settings.ActorSystemName, settings.Self.RaftAddress, config, new());
        keeper?.Add(node.Database);
        return new(node);
    }

    /// <summary>Ends the ActorSystem, as its application would; the node goes with it.</summary>
    public async Task<NodeStopReason> StopAsync()
    {
        await Node.StopAsync();
        return await Database.Completion;
    }

    /// <summary>Writes a snapshot to a new file.</summary>
    public async Task SaveAsync(string path)
    {
        await using var file = new FileStream(path, FileMode.CreateNew);
        await foreach (SnapshotPart part in Database.SnapshotAsync())
        {
            await file.WriteAsync(part.Data);
        }
    }

    public Task<PutResult> PutAsync(string key, string value) =>
        Database.PutAsync(new PutRequest(Bytes(key), Bytes(value)));

    /// <summary>The value of a key, read linearizably; null when there is none.</summary>
    public async Task<string?> GetAsync(string key)
    {
        RangeResult result = await Database.RangeAsync(new RangeRequest(Bytes(key)));
        return result.Count == 0 ? null : Text(result.KeyValues[0].Value);
    }

    /// <summary>Waits until its own store has every acknowledged write.</summary>
    /// <remarks>An ordinary read does not: a member that is behind sends it to the others.</remarks>
    public Task CatchUpAsync() => Database.WithoutSession.GetAsync(Bytes("any"));

    /// <summary>All that begins with a prefix.</summary>
    public Task<RangeResult> PrefixAsync(string prefix, bool serializable = false)
    {
        byte[] end = Bytes(prefix);
        end[^1]++;
        return Database.RangeAsync(new RangeRequest(Bytes(prefix), end) { Serializable = serializable });
    }

    /// <summary>
    /// Whether it serves reads from its applied state: a node that has just joined rejects them until it knows the
    /// others' progress.
    /// </summary>
    public async Task<bool> AnswersAsync()
    {
        try
        {
            await PrefixAsync("a", serializable: true);
            return true;
        }
        catch (RequestTimeoutException)
        {
            return false;
        }
    }

    /// <summary>All this node has applied, each key with all its numbers, as lines.</summary>
    public async Task<IReadOnlyList<string>> ContentAsync()
    {
        RangeResult all = await Database.RangeAsync(
            new RangeRequest(new byte[] { 0 }, new byte[] { 0 }) { Serializable = true });
        return
        [
            $"revision {all.Header.Revision}",
            .. all.KeyValues.Select(
                kv => $"{Text(kv.Key)}={Text(kv.Value)} {kv.CreateRevision} {kv.ModRevision} {kv.Version} {kv.Lease}"),
        ];
    }

    public static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    public static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);
}
