namespace HarmonyDB.Requests;

/// <summary>An intrusive linked list of waiting calls, so that waiting allocates nothing more.</summary>
/// <remarks>Hold <see cref="Gate"/> to use it.</remarks>
internal sealed class WaitingCallList
{
    private WaitingCall? _newest;

    /// <summary>The lock of the list and its calls.</summary>
    public Lock Gate { get; } = new();

    /// <summary>Whether no call waits.</summary>
    public bool IsEmpty => _newest is null;

    /// <summary>Adds a call as the newest.</summary>
    public void Add(WaitingCall call)
    {
        call.Older = _newest;
        call.IsWaiting = true;
        _newest?.Newer = call;
        _newest = call;
    }

    /// <summary>Removes a call that is in the list.</summary>
    public void Remove(WaitingCall call)
    {
        call.Older?.Newer = call.Newer;
        call.Newer?.Older = call.Older;
        _newest = call == _newest ? call.Older : _newest;
        call.Newer = null;
        call.Older = null;
        call.IsWaiting = false;
    }

    /// <summary>The calls, newest first. The current one may be removed meanwhile.</summary>
    public IEnumerable<WaitingCall> Calls()
    {
        for (WaitingCall? call = _newest, older; call is not null; call = older)
        {
            older = call.Older;
            yield return call;
        }
    }
}
