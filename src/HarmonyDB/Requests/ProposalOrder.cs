using HarmonyDB.Replication;

namespace HarmonyDB.Requests;

/// <summary>
/// The sender's half of the order of writes: says which batch the next one stands behind, and when none may be handed over. Once a batch has come back, the leader refuses those
/// behind it, too (<see cref="BatchOrder"/>). Their writes return to the queue, which is in order of arrival; so it is enough to hand over nothing until all that is under way
/// has ended. That is soon: a batch that gets lost ends when its writes are handed over again. Pure.
/// </summary>
internal sealed class ProposalOrder
{
    private readonly SortedSet<ulong> _underWay = [];
    private bool _cameBack;

    /// <summary>The newest batch that is under way; 0 for none.</summary>
    public ulong Newest => _underWay.Max;

    /// <summary>Whether nothing may be handed over now.</summary>
    public bool MustWait => _cameBack && _underWay.Count > 0;

    /// <summary>A batch was handed over that is sure to end soon, also when it gets lost.</summary>
    public void Begin(ulong batchId)
    {
        _cameBack = false;
        _underWay.Add(batchId);
    }

    /// <summary>A batch was answered, or its commands are handed over again without an answer.</summary>
    public void End(ulong batchId) => _underWay.Remove(batchId);

    /// <summary>Commands are to be handed over again before some that may be under way.</summary>
    public void ComeBack() => _cameBack = true;
}
