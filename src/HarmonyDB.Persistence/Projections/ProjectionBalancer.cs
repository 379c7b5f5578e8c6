using System.Collections.Concurrent;
using System.Text;
using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>
/// Spreads a database's projections: this node asks for one of any node that runs at least two more than it does.
/// A member also asks for those of nodes without data, which in turn ask only each other.
/// The owner finishes its batch, and hands it over. A balanced cluster writes nothing. Thread-safe.
/// </summary>
internal sealed class ProjectionBalancer(IHarmonyDb database, OwnerLease lease)
{
    private static readonly TimeSpan MinInterval = TimeSpan.FromSeconds(1.5);
    private static readonly RangeRequest AllStates =
        new(ProjectionKeys.AllStates, RangeEnd.OfPrefix(ProjectionKeys.AllStates)) { KeysOnly = true };

    public OwnerLease Lease => lease;

    /// <summary>The projections that this node could run and another one owns, by name and version.</summary>
    public ConcurrentDictionary<(string, int), ProjectionContext> Standby { get; } = new();

    /// <summary>Runs until it is cancelled. It does not fail.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        for (bool hasAsked = false; !stopping.IsCancellationRequested;)
        {
            try
            {
                await Task.Delay(hasAsked ? default : MinInterval * (1 + Random.Shared.NextDouble()), stopping)
                    .ConfigureAwait(false);
                hasAsked = !Standby.IsEmpty && await TryAskAsync(stopping).ConfigureAwait(false);
            }
            catch (Exception e) when (e is HarmonyException or OperationCanceledException)
            {
                hasAsked = false;
            }
        }
    }

    // A projection that has left this member because it failed here would probably fail here again.
    private static bool ShouldAsk(ProjectionContext context, StoredProjection stored, bool isOwnerBusier) =>
        (context.HoldsData, stored.HasRemoteOwner) switch
        {
            (HoldsData: true, HasRemoteOwner: true) => !context.HasFailedRecently,
            (HoldsData: false, HasRemoteOwner: false) => false,
            _ => isOwnerBusier,
        };

    private async Task<bool> TryAskAsync(CancellationToken stopping)
    {
        RangeResult all = await database.RangeAsync(AllStates, stopping).ConfigureAwait(false);
        ILookup<long, StoredProjection> byNode = StoredProjection.Split(all)
            .Where(stored => stored is { Owner: not null, Paused: null })
            .ToLookup(stored => (stored.Handover ?? stored.Owner!).Lease);
        int own = byNode[lease.Id ?? 0].Count();
        foreach (StoredProjection stored in byNode.OrderByDescending(node => node.Count()).SelectMany(node => node))
        {
            if (stored is { Handover: null, Failure: null, Keys: var keys }
                && Standby.TryGetValue((keys.Name, keys.Version), out ProjectionContext? context)
                && ShouldAsk(context, stored, isOwnerBusier: byNode[stored.Owner!.Lease].Count() >= own + 2))
            {
                long id = await lease.GetAsync().ConfigureAwait(false);
                var request = new TxnRequest
                {
                    Compares = [stored.IsUnchanged(keys.Owner), stored.IsUnchanged(keys.Handover)],
                    Success = [new PutRequest(keys.Handover, Encoding.UTF8.GetBytes(context.NodeName)) { Lease = id }],
                };
                return (await database.TxnAsync(request, stopping).ConfigureAwait(false)).Succeeded;
            }
        }

        return false;
    }
}
