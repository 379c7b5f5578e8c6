using Google.Protobuf;
using HarmonyDB.Messages;

namespace HarmonyDB.Node;

/// <summary>The simple tokens that this member has applied, by digest. In memory only; thread-safe.</summary>
/// <param name="time">The clock for their idle time.</param>
/// <param name="capacity">The most tokens. Beyond it the oldest is dropped, and its client logs in again.</param>
internal sealed class LoginTable(TimeProvider time, int capacity = 65_536)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<ByteString, Entry> _entries = [];
    private readonly Queue<ByteString> _order = new();

    /// <summary>Adds a login, unless it is known.</summary>
    public void Add(Login login)
    {
        // Only a replay, or a member that catches up, sees an age of more than a moment.
        long age = Math.Clamp(time.GetUtcNow().ToUnixTimeMilliseconds() - login.IssuedAt, 0, int.MaxValue);
        var entry = new Entry(login.Caller, time, time.GetTimestamp() - (age * (time.TimestampFrequency / 1000)));
        lock (_gate)
        {
            if (_entries.TryAdd(login.TokenDigest, entry))
            {
                _order.Enqueue(login.TokenDigest);
            }

            if (_order.Count > capacity)
            {
                _entries.Remove(_order.Dequeue());
            }
        }
    }

    /// <summary>The login with this digest; null if there is none.</summary>
    public Entry? Find(ByteString digest)
    {
        lock (_gate)
        {
            return _entries.GetValueOrDefault(digest);
        }
    }

    /// <summary>A login, and when its token was last used on this member.</summary>
    internal sealed class Entry(Caller caller, TimeProvider time, long lastUsed)
    {
        private long _lastUsed = lastUsed;

        /// <summary>Who logged in.</summary>
        public Caller Caller { get; } = caller;

        /// <summary>Renews the token, unless it has been idle for longer than its lifetime.</summary>
        public bool TryUse(TimeSpan timeToLive)
        {
            long now = time.GetTimestamp();
            if (time.GetElapsedTime(Volatile.Read(ref _lastUsed), now) > timeToLive)
            {
                return false;
            }

            Volatile.Write(ref _lastUsed, now);
            return true;
        }
    }
}
