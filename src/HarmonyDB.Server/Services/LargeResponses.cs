using System.Runtime.InteropServices;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Mvcc;
using Db = HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>
/// Bounds the large responses of watches or queries that wait for their callers (S2).
/// A value counts once, however many callers get it.
/// Over the limit, the caller that has been idle longest is disconnected and must resume, so no caller waits for one
/// that does not read.
/// </summary>
internal sealed class LargeResponses
{
    // An event's object overhead, which each caller has separately.
    private const long EventBytes = 256;

    // Enough time for a caller that reads to receive the reason why its stream ends.
    private static readonly TimeSpan GracePeriod = TimeSpan.FromMilliseconds(100);

    private readonly object _gate = new();
    private readonly Dictionary<object, int> _sharers = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<StreamCaller, HashSet<List<(object Part, long Bytes)>>> _responses = [];
    private readonly long _bytesMax;
    private readonly TimeSpan _idle;
    private readonly Db.MemoryBudget _memory = Db.Budgets.Buffers.Part();

    /// <param name="bytesMax">Most bytes at a time.</param>
    /// <param name="idle">A caller that has read nothing for this long counts as idle; null for one second.</param>
    public LargeResponses(long bytesMax = Db.Budgets.WatchResponseBytes, TimeSpan? idle = null)
    {
        _bytesMax = bytesMax;
        _idle = idle ?? TimeSpan.FromSeconds(1);
    }

    /// <summary>Counts a response while it waits for its caller, or for its turn.</summary>
    /// <param name="response">The response.</param>
    /// <param name="caller">The receiver. Its stream stays open meanwhile.</param>
    /// <param name="isCopied">Whether the connection gets a copy of all of it at once, as JSON.</param>
    /// <param name="wait">Sends it, or waits until it can be.</param>
    public ValueTask CountAsync(WatchResponse response, StreamCaller caller, bool isCopied, Func<ValueTask> wait) =>
        CountAsync(PartsOf(response, isCopied), caller, wait);

    /// <summary>The same for any response, by the objects that hold its memory.</summary>
    public async ValueTask CountAsync(List<(object Part, long Bytes)> parts, StreamCaller caller, Func<ValueTask> wait)
    {
        lock (_gate)
        {
            if (!caller.IsCutOff)
            {
                Add(caller, parts);
            }

            if (_memory.Bytes > _bytesMax)
            {
                MakeRoom(caller);
            }
        }

        try
        {
            await wait();
        }
        finally
        {
            lock (_gate)
            {
                // The bytes of a disconnected caller were released at once.
                if (_responses.TryGetValue(caller, out var responses) && responses.Remove(parts))
                {
                    Return(parts);
                    if (responses.Count == 0)
                    {
                        _responses.Remove(caller);
                    }
                }
            }
        }
    }

    private void Add(StreamCaller caller, List<(object Part, long Bytes)> parts)
    {
        if (!_responses.TryGetValue(caller, out var responses))
        {
            // The caller had nothing large to read before, so it was not idle.
            caller.Take();
            _responses.Add(caller, responses = []);
        }

        responses.Add(parts);
        foreach (var (part, bytes) in parts)
        {
            var sharers = _sharers.GetValueOrDefault(part);
            _sharers[part] = sharers + 1;
            _memory.Add(sharers == 0 ? bytes : 0);
        }
    }

    private void MakeRoom(StreamCaller last)
    {
        var idlers = _responses.Keys.Where(caller => TimeProvider.System.GetElapsedTime(caller.LastTaken) >= _idle);
        foreach (var idle in idlers.OrderByDescending(HasLargeOfItsOwn).ThenBy(caller => caller.LastTaken))
        {
            CutOff(idle, TimeSpan.Zero);
            if (_memory.Bytes <= _bytesMax)
            {
                return;
            }
        }

        // All other callers are reading. Let them continue, or resuming callers would disconnect each other forever.
        CutOff(last, GracePeriod);
    }

    // Disconnecting the others would not free enough.
    private bool HasLargeOfItsOwn(StreamCaller caller) =>
        _responses[caller].Any(
            parts => parts.Any(part => part.Bytes > WatchPieces.PieceBytes && _sharers[part.Part] == 1));

    private void CutOff(StreamCaller caller, TimeSpan patience)
    {
        if (_responses.Remove(caller, out var responses))
        {
            caller.CutOff(patience);
            foreach (var parts in responses)
            {
                Return(parts);
            }
        }
    }

    private void Return(List<(object Part, long Bytes)> parts)
    {
        foreach (var (part, bytes) in parts)
        {
            _sharers[part]--;
            if (_sharers[part] == 0)
            {
                _sharers.Remove(part);
                _memory.Add(-bytes);
            }
        }
    }

    // Large values, which others may be sent as well, and the rest.
    private static List<(object Part, long Bytes)> PartsOf(WatchResponse response, bool isCopied)
    {
        var parts = new List<(object Part, long Bytes)>();
        long size = response.CalculateSize();
        var rest = size + (EventBytes * response.Events.Count) + (isCopied ? size / 3 * 4 : 0);
        foreach (var next in response.Events)
        {
            Count(next.Kv);
            Count(next.PrevKv);
        }

        parts.Add((response, rest));
        return parts;

        void Count(KeyValue? keyValue)
        {
            if (keyValue?.Value.Length > WatchPieces.PieceBytes
                && MemoryMarshal.TryGetArray(keyValue.Value.Memory, out var array))
            {
                parts.Add((array.Array!, array.Array!.Length));
                rest -= keyValue.Value.Length;
            }
        }
    }
}
