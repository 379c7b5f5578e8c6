using Akka.Configuration;
using Akka.Dispatch;

namespace HarmonyDB.Dispatch;

/// <summary>
/// Creates a <see cref="PinnedThread"/> for a dispatcher that names this class as its <c>executor</c>. All actors of
/// one <c>type = Dispatcher</c> share the thread, so a message that passes through several of them wakes one thread,
/// and never waits for the application's work on the thread pool.
/// </summary>
internal sealed class PinnedThreadExecutorConfigurator(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    public override ExecutorService Produce(string id) => new PinnedThread(id, Prerequisites.EventStream);
}
