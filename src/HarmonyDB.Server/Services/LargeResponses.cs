using System.Runtime.InteropServices;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Mvcc;

namespace HarmonyDB.Server.Services;

/// <summary>
/// The large responses that wait for callers of a node's watches (S2). A value counts once, however many are sent it.
/// When there is too much, whoever has taken nothing for longest is cut off and has to resume: so nobody waits for one
/// who does not read.
/// </summary>
internal sealed class LargeResponses
{
    // The objects around an event, which each caller has of its own.
    private const long EventBytes = 256;

    // Who reads is told why its stream ends.
    private static readonly TimeSpan Farewell = TimeSpan.FromMilliseconds(100);

    private readonly object _gate = new();
    private readonly Dictionary<object, int> _sharers = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<StreamCaller, HashSet<List<(object Part, long Bytes)>>> _responses = [];
    private readonly long _bytesMax;
    private readonly TimeSpan _idle;
    private long _bytes;

    /// <param name="bytesMax">Most bytes at a time.</param>
    /// <param name="idle">Who has taken nothing for as long does not read; null for a second.</param>
    public LargeResponses(long bytesMax = 128 * 1024 * 1024, TimeSpan? idle = null)
    {
        _bytesMax = bytesMax;
        _idle = idle ?? TimeSpan.FromSeconds(1);
    }

    /// <summary>Counts a response while it waits for its caller, or for its turn.</summary>
    /// <param name="response">The response.</param>
    /// <param name="caller">Whose it is; its stream goes on for as long.</param>
    /// <param name="isCopied">Whether the connection gets a copy of all of it at once, as JSON.</param>
    /// <param name="wait">Sends it, or waits until it can be.</param>
    public async ValueTask CountAsync(WatchResponse response, StreamCaller caller, bool isCopied, Func<ValueTask> wait)
    {
        var parts = PartsOf(response, isCopied);
        lock (_gate)
        {
            if (!caller.IsCutOff)
            {
                Add(caller, parts);
            }

            if (_bytes > _bytesMax)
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
                // Those of who was cut off were given back at once.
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
            // There was nothing large to take before.
            caller.Take();
            _responses.Add(caller, responses = []);
        }

        responses.Add(parts);
        foreach (var (part, bytes) in parts)
        {
            var sharers = _sharers.GetValueOrDefault(part);
            _sharers[part] = sharers + 1;
            _bytes += sharers == 0 ? bytes : 0;
        }
    }

    private void MakeRoom(StreamCaller last)
    {
        var idlers = _responses.Keys.Where(caller => TimeProvider.System.GetElapsedTime(caller.LastTaken) >= _idle);
        foreach (var idle in idlers.OrderByDescending(HasLargeOfItsOwn).ThenBy(caller => caller.LastTaken))
        {
            CutOff(idle, TimeSpan.Zero);
            if (_bytes <= _bytesMax)
            {
                return;
            }
        }

        // All others read. They may go on, or those that resume would cut each other off for ever.
        CutOff(last, Farewell);
    }

    // Without the others there would be no more room.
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
                _bytes -= bytes;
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
