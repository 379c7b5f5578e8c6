using System.Security.Cryptography;
using System.Text;

namespace HarmonyDB.Server.Services;

/// <summary>
/// The latest attempts with a wrong password, so that instances with an outdated one cost no further hash. Each is kept
/// as a keyed digest, whose key never leaves the process.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class FailedLogins
{
    /// <summary>How many attempts are kept.</summary>
    public const int Capacity = 1024;

    private readonly byte[] _key = RandomNumberGenerator.GetBytes(32);
    private readonly HashSet<UInt128> _known = [];
    private readonly Queue<UInt128> _oldestFirst = [];

    /// <summary>Identifies an attempt. With another stored hash, the same password is another attempt.</summary>
    /// <remarks>The name counts, since all unknown users have an empty hash, and timing must not reveal them.</remarks>
    public UInt128 IdOf(string user, string password, string hash) => BitConverter.ToUInt128(
        HMACSHA256.HashData(_key, Encoding.UTF8.GetBytes($"{user.Length} {hash.Length} {user}{hash}{password}")));

    /// <summary>Whether an attempt has failed before.</summary>
    public bool Contains(UInt128 attempt)
    {
        lock (_known)
        {
            return _known.Contains(attempt);
        }
    }

    /// <summary>Records an attempt that has failed.</summary>
    public void Add(UInt128 attempt)
    {
        lock (_known)
        {
            if (_known.Add(attempt))
            {
                _oldestFirst.Enqueue(attempt);
            }

            if (_oldestFirst.Count > Capacity)
            {
                _known.Remove(_oldestFirst.Dequeue());
            }
        }
    }
}
