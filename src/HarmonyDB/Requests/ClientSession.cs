namespace HarmonyDB.Requests;

/// <summary>
/// The session of a node's ClientActor. It numbers the requests, and tracks the sequence up to which all are complete.
/// The replicated state holds the rest. Pure.
/// </summary>
internal sealed class ClientSession
{
    /// <summary>
    /// The most requests after the oldest incomplete one; further ones wait. This bounds the state here and in the
    /// replicated session.
    /// </summary>
    public const int WindowMaximum = 1 << 16;

    // Sequences that completed out of order. With ordered completions it never holds more than one.
    private readonly HashSet<ulong> _answeredAhead = [];
    private ulong _lastSequence;

    /// <summary>Its id; 0 while there is none.</summary>
    public ulong Id { get; private set; }

    /// <summary>Whether its registration is in flight.</summary>
    public bool IsRegistering { get; set; }

    /// <summary>Requests up to this one are complete.</summary>
    public ulong AnsweredThrough { get; private set; }

    /// <summary>Whether it can accept another request.</summary>
    public bool HasCapacity => Id != 0 && _lastSequence - AnsweredThrough < WindowMaximum;

    /// <summary>Switches to a newly registered session, or to none.</summary>
    /// <param name="id">Its id; 0 for none.</param>
    public void Become(ulong id)
    {
        Id = id;
        IsRegistering = false;
        _lastSequence = 0;
        AnsweredThrough = 0;
        _answeredAhead.Clear();
    }

    /// <summary>The sequence of the next request.</summary>
    public ulong TakeSequence() => ++_lastSequence;

    /// <summary>
    /// Records that a request no longer needs its result: it has it, or its caller has stopped waiting.
    /// </summary>
    public void Answered(ulong sequence)
    {
        _answeredAhead.Add(sequence);
        while (_answeredAhead.Remove(AnsweredThrough + 1))
        {
            AnsweredThrough++;
        }
    }
}
