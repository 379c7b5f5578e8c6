using Akka.Configuration;
using Akka.Dispatch;

namespace HarmonyDB.Dispatch;

/// <summary>
/// Makes a <see cref="PinnedThread"/> for a dispatcher that names this as its <c>executor</c>. All actors of one
/// <c>type = Dispatcher</c> share it: what passes several of them wakes one thread, and waits for nothing that an
/// application does on the thread pool.
/// </summary>
internal sealed class PinnedThreadExecutorConfigurator(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    public override ExecutorService Produce(string id) => new PinnedThread(id, Prerequisites.EventStream);
}
