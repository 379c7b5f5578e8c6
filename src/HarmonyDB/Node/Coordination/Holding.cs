namespace HarmonyDB.Coordination;

/// <summary>One acquisition of a lease, until it is released or lost.</summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class Holding(LeaseSession session, FencingToken token)
{
    private readonly Lock _lock = new();
    private Action<Exception>? _onLost;
    private volatile Exception? _loss;

    public LeaseSession Session => session;

    public FencingToken Token => token;

    /// <summary>Whether it is certainly held now.</summary>
    public bool IsHeld => session.CheckAlive() && _loss is null;

    /// <summary>Replaces the callback, or calls it if the lease is lost already. It must not block or throw.</summary>
    public void OnLost(Action<Exception> callback)
    {
        lock (_lock)
        {
            _onLost = callback;
            if (_loss is { } loss)
            {
                callback(loss);
            }
        }
    }

    /// <summary>Ends it, and calls the callback, once.</summary>
    public void Lose(string reason)
    {
        lock (_lock)
        {
            if (_loss is null)
            {
                _loss = new Akka.Coordination.LeaseException($"The lease {token.Key} is lost: {reason}.");
                _onLost?.Invoke(_loss);
            }
        }
    }
}
