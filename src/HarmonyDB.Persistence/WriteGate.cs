using System.Collections.Concurrent;
using Akka.Actor;

namespace HarmonyDB.Persistence;

/// <summary>Holds a node's writes to a journal back until its projections have checkpoints. Thread-safe.</summary>
internal sealed class WriteGate : IExtension
{
    private readonly ConcurrentDictionary<string, Task> _opened = new();
    private readonly ConcurrentDictionary<string, Task> _openedForDeletes = new();

    public static WriteGate Of(ActorSystem system) => new Provider().Apply(system);

    /// <summary>Closes the gate until a task, which must not fail, has completed.</summary>
    public void CloseUntil(string pluginId, Task done) =>
        _opened.AddOrUpdate(pluginId, done, (_, earlier) => Task.WhenAll(earlier, done));

    public Task WhenOpen(string pluginId) => _opened.GetValueOrDefault(pluginId, Task.CompletedTask);

    /// <summary>The same for deletes of events, which a journal keeps only for the projections that it knows.</summary>
    public void CloseForDeletesUntil(string pluginId, Task done) =>
        _openedForDeletes.AddOrUpdate(pluginId, done, (_, earlier) => Task.WhenAll(earlier, done));

    public Task WhenOpenForDeletes(string pluginId) =>
        _openedForDeletes.GetValueOrDefault(pluginId, Task.CompletedTask);

    private sealed class Provider : ExtensionIdProvider<WriteGate>
    {
        public override WriteGate CreateExtension(ExtendedActorSystem system) => new();
    }
}
