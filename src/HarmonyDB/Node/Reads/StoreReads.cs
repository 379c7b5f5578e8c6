using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Node;

/// <summary>Reads a node's store on the caller's thread, and turns the store's failures into the API's.</summary>
internal static class StoreReads
{
    /// <summary>Reads the store of the current incarnation.</summary>
    /// <param name="node">The node.</param>
    /// <param name="read">Gets a snapshot, which is valid while it runs.</param>
    /// <exception cref="TooManyRequestsException">All readers of the store are in use.</exception>
    /// <exception cref="NodeStoppedException">The node is stopping or has stopped.</exception>
    /// <exception cref="RequestTimeoutException">The node is rebuilding its store.</exception>
    public static TResult Read<TResult>(this LocalNode node, Func<ReadTransaction, TResult> read) =>
        node.Read(node.Incarnation, read);

    /// <summary>Reads the store of one incarnation, and fails as the other overloads do.</summary>
    public static TResult Read<TResult>(
        this LocalNode node, NodeIncarnation incarnation, Func<ReadTransaction, TResult> read)
    {
        using ReadTransaction transaction = node.BeginRead(incarnation);
        return node.Read(incarnation, transaction, read);
    }

    /// <summary>Reads a snapshot that the caller holds, and fails as the other overloads do.</summary>
    public static TResult Read<TResult>(
        this LocalNode node,
        NodeIncarnation incarnation,
        ReadTransaction transaction,
        Func<ReadTransaction, TResult> read)
    {
        try
        {
            TResult result = read(transaction);
            return incarnation.EndOfScans.IsCancellationRequested ? throw incarnation.EndedError() : result;
        }
        catch (Exception e) when (e is ObjectDisposedException
            || (e is StoreDamagedException or KeyspaceCorruptException && incarnation.Ended.IsCancellationRequested))
        {
            throw incarnation.EndedError(e);
        }
        catch (StoreDamagedException e)
        {
            throw node.ReportDamage(incarnation, e);
        }
    }

    /// <summary>Opens a snapshot of an incarnation's store. The caller must dispose it soon.</summary>
    /// <exception cref="TooManyRequestsException">All readers of the store are in use.</exception>
    /// <exception cref="NodeStoppedException">The node has stopped, or stops now on a corrupt page.</exception>
    /// <exception cref="RequestTimeoutException">The node is rebuilding its store.</exception>
    public static ReadTransaction BeginRead(this LocalNode node, NodeIncarnation incarnation)
    {
        try
        {
            return incarnation.BeginRead();
        }
        catch (TooManyReadersException)
        {
            throw new TooManyRequestsException($"{node.Settings.Store.ReadersMaximum} reads are in progress on this "
                + "node already (harmony.store.max-readers).");
        }
        catch (StoreDamagedException e)
        {
            throw node.ReportDamage(incarnation, e);
        }
    }

    /// <summary>
    /// Reports the corrupt page that a reader has met, and returns the reader's error. A store that is already being
    /// replaced does not affect the node.
    /// </summary>
    public static HarmonyException ReportDamage(
        this LocalNode node, NodeIncarnation incarnation, StoreDamagedException damage, bool isMaintenance = false)
    {
        if (incarnation.FoundCorrupt.IsCancellationRequested)
        {
            return incarnation.EndedError(damage);
        }

        bool wasKnown = node.View.Damage is not null;
        bool isConfirmed;
        try
        {
            isConfirmed = incarnation.Files.Findings.Confirm(damage);
        }
        catch (DeviceFailedException failure)
        {
            node.Fail(new PartFailed("The disk has failed", failure));
            return new NodeStoppedException($"The node is stopping: {failure.Message}", failure);
        }

        string finding = damage.IsUnreadable ? "cannot be read" : "is corrupt";
        return isConfirmed && node.Settings.RefetchInterval is null
            ? new NodeStoppedException($"The node is stopping because its store {finding}: {damage.Message}", damage)
            : new RequestTimeoutException(
                $"This needs page {damage.Page} of the node's store, which {finding}. Use another node, or retry after "
                    + "the repair. harmony status has the next step (docs/operate/recovery.md).",
                damage)
            {
                // Clients take "no leader" as the sign to try another member, which helps only if one is sound.
                NamesDamage = isMaintenance || node.IsAlone || (wasKnown && !node.Serving.Diverts),
            };
    }
}
