namespace HarmonyDB.Dispatch;

/// <summary>
/// Paths of the dispatchers in the configuration: one pinned thread for each actor that must not wait for another.
/// </summary>
internal static class NodeDispatchers
{
    /// <summary>For RaftActor.</summary>
    public const string Raft = "harmony-dispatchers.raft";

    /// <summary>For LogActor.</summary>
    public const string Log = "harmony-dispatchers.log";

    /// <summary>For StorageActor.</summary>
    public const string Storage = "harmony-dispatchers.storage";

    /// <summary>For ClientActor.</summary>
    public const string Client = "harmony-dispatchers.client";

    /// <summary>For SnapshotActor.</summary>
    public const string Snapshots = "harmony-dispatchers.snapshots";

    /// <summary>For LeaseActor.</summary>
    public const string Leases = "harmony-dispatchers.leases";

    /// <summary>For WatchActor.</summary>
    public const string Watch = "harmony-dispatchers.watch";

    /// <summary>For RemoteServerActor, which may have thousands of channels to notify.</summary>
    public const string Remote = "harmony-dispatchers.remote";

    /// <summary>For RemoteClientActor.</summary>
    public const string Caller = "harmony-dispatchers.caller";

    /// <summary>The mailbox of actors without a dispatcher of their own.</summary>
    internal const string Mailbox = "harmony-mailbox";

    /// <summary>Their definitions, used as a fallback of the ActorSystem's configuration.</summary>
    public const string Definitions = $$"""
        harmony-mailbox { mailbox-type = {{Unbounded}} }
        harmony-dispatchers {
          raft { type = {{Pinned}}, throughput = 64, mailbox-type = {{Unbounded}} }
          log { type = {{Pinned}}, throughput = 64, mailbox-type = {{Unbounded}} }
          storage { type = {{Pinned}}, throughput = 64, mailbox-type = {{Unbounded}} }
          snapshots { type = {{Pinned}}, throughput = 64, mailbox-type = {{Unbounded}} }
          leases { type = {{Pinned}}, throughput = 64, mailbox-type = {{Unbounded}} }
          client { type = {{Pinned}}, throughput = 64, mailbox-type = {{Unbounded}} }
          watch { type = {{Pinned}}, throughput = 64, mailbox-type = {{Unbounded}} }
          caller { type = {{Pinned}}, throughput = 64, mailbox-type = {{Unbounded}} }
          remote { type = {{Pinned}}, throughput = 64, mailbox-type = {{Unbounded}} }
        }
        """;

    // An explicit FIFO mailbox, since the application may have given the default mailbox another order.
    private const string Unbounded = "\"Akka.Dispatch.UnboundedMailbox, Akka\"";

    private const string Pinned = "\"HarmonyDB.Dispatch.PinnedThreadConfigurator, HarmonyDB\"";

    /// <summary>Whether a dispatcher's actors never wait, and so may run in an <see cref="InlineScope"/>.</summary>
    public static bool NeverBlocks(string id) =>
        id is Raft or Client or Caller or "akka.remote.default-remote-dispatcher";
}
