using Akka.Configuration;
using Akka.Dispatch;

namespace HarmonyDB.Dispatch;

/// <summary>
/// Creates a dispatcher with a <see cref="PinnedThread"/> for each actor. The threads of <c>type = PinnedDispatcher</c>
/// spin before they sleep. With seven of them in a node, a sequential client lost 17 % of its puts, and each put cost
/// the node 50 % more CPU time.
/// </summary>
internal sealed class PinnedThreadConfigurator(Config config, IDispatcherPrerequisites prerequisites)
    : MessageDispatcherConfigurator(config, prerequisites)
{
    // As in Akka.NET's defaults for dispatchers.
    private static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(1);

    public override MessageDispatcher Dispatcher() =>
        new PinnedDispatcher(
            this, Config.GetString("id"), Config.GetInt("throughput"), throughputDeadlineTime: null,
            new PinnedThreadExecutorConfigurator(Config, Prerequisites), ShutdownTimeout);
}
