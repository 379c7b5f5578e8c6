using Akka.Configuration;
using Akka.Dispatch;

namespace HarmonyDB.Dispatch;

/// <summary>
/// Makes a dispatcher with a <see cref="PinnedThread"/> for each actor. What <c>type = PinnedDispatcher</c> makes has
/// threads that look out for work a while before they sleep: seven of them in a node cost a client that puts one key
/// after the other a sixth of its puts, and the node half as much processor time again for each.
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
