using Microsoft.AspNetCore.DataProtection.KeyManagement;

namespace HarmonyDB.AspNetCore;

/// <summary>ASP.NET Core's key manager, with a way to expire the cached key ring after another node's change.</summary>
internal sealed class SharedKeyManager(XmlKeyManager inner) : IDeletableKeyManager
{
    private readonly Lock _gate = new();
    private CancellationTokenSource? _cached;

    /// <summary>Whether no read of the key ring has begun since it last expired.</summary>
    public bool IsExpired => Volatile.Read(ref _cached) is not { IsCancellationRequested: false };

    public bool CanDeleteKeys => inner.CanDeleteKeys;

    public void Expire()
    {
        lock (_gate)
        {
            _cached?.Cancel();
        }
    }

    public CancellationToken GetCacheExpirationToken()
    {
        lock (_gate)
        {
            if (IsExpired)
            {
                _cached?.Dispose();
                _cached = CancellationTokenSource.CreateLinkedTokenSource(inner.GetCacheExpirationToken());
            }

            return _cached!.Token;
        }
    }

    public IKey CreateNewKey(DateTimeOffset activationDate, DateTimeOffset expirationDate) =>
        inner.CreateNewKey(activationDate, expirationDate);

    public IReadOnlyCollection<IKey> GetAllKeys() => inner.GetAllKeys();

    public void RevokeKey(Guid keyId, string? reason = null) => inner.RevokeKey(keyId, reason);

    public void RevokeAllKeys(DateTimeOffset revocationDate, string? reason = null) =>
        inner.RevokeAllKeys(revocationDate, reason);

    public bool DeleteKeys(Func<IKey, bool> shouldDelete) => inner.DeleteKeys(shouldDelete);
}
