namespace HarmonyDB.Requests;

/// <summary>
/// The session of a node's front door: numbers its requests, and knows up to which of them all are answered. The state that all members have in common keeps the rest. Pure.
/// </summary>
internal sealed class ClientSession
{
    /// <summary>Most requests after the oldest one without an answer: more wait here. Bounds what is remembered here and in the replicated state.</summary>
    public const int WindowMaximum = 1 << 16;

    // Those that come out of order; in order, it never has more than one.
    private readonly HashSet<ulong> _answeredAhead = [];
    private ulong _lastSequence;

    /// <summary>Its id; 0 while there is none.</summary>
    public ulong Id { get; private set; }

    /// <summary>Whether its registration is on its way.</summary>
    public bool IsRegistering { get; set; }

    /// <summary>Requests up to this one are answered.</summary>
    public ulong AnsweredThrough { get; private set; }

    /// <summary>Whether it takes another request.</summary>
    public bool HasRoom => Id != 0 && _lastSequence - AnsweredThrough < WindowMaximum;

    /// <summary>It was registered, or is gone.</summary>
    /// <param name="id">Its id; 0 for none.</param>
    public void Become(ulong id)
    {
        Id = id;
        IsRegistering = false;
        (_lastSequence, AnsweredThrough) = (0, 0);
        _answeredAhead.Clear();
    }

    /// <summary>The sequence of the next request.</summary>
    public ulong TakeSequence() => ++_lastSequence;

    /// <summary>A request needs its answer no more: it has it, or nobody waits for it.</summary>
    public void Answered(ulong sequence)
    {
        _answeredAhead.Add(sequence);
        while (_answeredAhead.Remove(AnsweredThrough + 1))
        {
            AnsweredThrough++;
        }
    }
}
