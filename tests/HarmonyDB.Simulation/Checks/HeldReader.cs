using HarmonyDB.Keyspace;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Simulation;

/// <summary>
/// A reader that stays open while its store continues: what it reads must stay what it was, or a page was used again
/// that it still needs (B6). All nodes are held to the same hash at the same entry, so that of its own store when it
/// began is the one for its mark.
/// </summary>
internal sealed class HeldReader : IDisposable
{
    private readonly ReadTransaction _transaction;
    private readonly StateHash _hash;

    /// <summary>Begins to read the newest state.</summary>
    public HeldReader(Store store, KeyspaceStateMachine keyspace)
    {
        _transaction = store.BeginRead("held");
        _hash = keyspace.StateHash;
    }

    /// <summary>Reads all of it.</summary>
    /// <exception cref="SimulationFailedException">It is not what it was.</exception>
    /// <exception cref="StoreDamagedException">A page is corrupt.</exception>
    public void Check(SimulatedNode node)
    {
        if (!KeyspaceReader.ComputeHash(_transaction).Equals(_hash))
        {
            throw new SimulationFailedException(
                $"n{node.Number + 1}: the state at entry {_transaction.Mark} changed under an open reader (B6).");
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _transaction.Dispose();
}
