using Akka.Persistence;

namespace HarmonyDB.Samples.Quickstart;

/// <summary>Persists an event each time that its node starts, and prints how many there are.</summary>
internal sealed class StartCounter : ReceivePersistentActor
{
    private const string Started = "started";

    private int _starts;

    /// <summary>Creates the counter of the node at a port.</summary>
    public StartCounter(int port)
    {
        PersistenceId = $"node-{port}";
        Recover<string>(_ => _starts++);
        Command<string>(started => Persist(started, _ => Console.WriteLine($"Start {++_starts} of node {port}.")));
        Self.Tell(Started, Self);
    }

    /// <inheritdoc/>
    public override string PersistenceId { get; }
}
