using Akka.Actor;
using Akka.Persistence;

namespace HarmonyDB.Samples.Quickstart;

/// <summary>Persists an event each time that its node starts, and responds with how many there are.</summary>
internal sealed class StartCounter : ReceivePersistentActor
{
    private int _starts;

    /// <summary>Creates the counter of the node at a port.</summary>
    public StartCounter(int port)
    {
        PersistenceId = $"node-{port}";
        Recover<string>(_ => _starts++);
        Command<string>(started => Persist(started, _ => Sender.Tell(++_starts)));
    }

    /// <inheritdoc/>
    public override string PersistenceId { get; }
}
