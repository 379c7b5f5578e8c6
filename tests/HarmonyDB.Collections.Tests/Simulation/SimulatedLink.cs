using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.Extensions.Time.Testing;

namespace HarmonyDB.Collections.Tests;

/// <summary>A database behind a simulated link.</summary>
internal interface ILinkedDatabase : IOwnDatabase;

/// <summary>
/// A link in virtual time, in front of a member's store. The responses in flight share its rate, and fail at the
/// timeout. Those that exceed the server's room are refused.
/// </summary>
[SuppressMessage("Performance", "CA1852", Justification = "A proxy derives from it.")]
internal class SimulatedLink : DispatchProxy
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(5);

    private readonly FakeTimeProvider _clock = new();
    private readonly List<Response> _inFlight = [];
    private IHarmonyDb _server = null!;
    private LinkRate _rate = null!;
    private PartSizer _parts = null!;

    public IHarmonyDb Database => (IHarmonyDb)this;

    /// <summary>In bytes per second; 0 for an outage.</summary>
    public double Rate { get; set; }

    /// <summary>The time before a response begins to arrive.</summary>
    public TimeSpan Latency { get; set; }

    /// <summary>Whether the server ignores what a request wants to read ahead, as etcd does.</summary>
    public bool IsOldServer { get; set; }

    /// <summary>The most bytes of responses that the server holds.</summary>
    public long ServerRoom { get; set; } = long.MaxValue;

    public MemoryBudget Memory => _parts.Memory;

    public int Requests { get; private set; }

    public long Bytes { get; private set; }

    public TimeSpan Elapsed => _clock.GetUtcNow() - _clock.Start;

    public static SimulatedLink To(IHarmonyDb server, double rate, long memoryBytes)
    {
        var link = (SimulatedLink)Create<ILinkedDatabase, SimulatedLink>();
        (link._server, link.Rate, link._rate) = (server, rate, new LinkRate(link._clock));
        link._parts = new PartSizer(link._rate, Timeout) { Memory = new(memoryBytes) };
        return link;
    }

    /// <summary>Lets time pass until a task has ended.</summary>
    public void Run(Task work)
    {
        for (; !work.IsCompleted; _clock.Advance(Step))
        {
            Assert.True(Elapsed < TimeSpan.FromHours(1), "The reads do not end.");
            double share = Rate * Step.TotalSeconds / Math.Max(1, _inFlight.Count);
            Array.ForEach([.. _inFlight], response => Carry(response, share));
        }
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => args switch
    {
        [RangeRequest range, _] =>
            Send(_server.RangeAsync(range with { Serializable = true, Ahead = IsOldServer ? null : range.Ahead })),
        [TxnRequest txn, _] => Send(_server.TxnAsync(txn)),
        _ when targetMethod!.Name == "get_Parts" => _parts,
        _ => targetMethod.Invoke(_server, args),
    };

    private static long SizeOf(TxnOperationResult result) =>
        result is RangeResult range ? PartSizer.SizeOf(range) : ((TxnResult)result).Results.Sum(SizeOf);

    private Task<T> Send<T>(Task<T> read)
        where T : TxnOperationResult
    {
        T result = read.GetAwaiter().GetResult();
        long bytes = SizeOf(result);
        Requests++;
        if (_inFlight is not [] && _inFlight.Sum(other => other.Left) + bytes > ServerRoom)
        {
            return Task.FromException<T>(new TooManyRequestsException("The server has no room."));
        }

        var arrived = new TaskCompletionSource<T>();
        Bytes += bytes;
        _inFlight.Add(new(Elapsed + Timeout, () => arrived.SetResult(result), arrived.SetException) { Left = bytes });
        return arrived.Task;
    }

    private void Carry(Response response, double bytes)
    {
        if (Elapsed < response.Deadline - Timeout + Latency)
        {
            return;
        }

        response.Left -= bytes;
        if (response.Left <= 0)
        {
            _inFlight.Remove(response);
            response.Arrive();
        }
        else if (Elapsed >= response.Deadline)
        {
            _inFlight.Remove(response);
            if (bytes > 0)
            {
                _rate.NoteUnfinishedResponse();
            }

            response.Fail(new RequestTimeoutException($"A response lacked {response.Left:F0} bytes at its deadline."));
        }
    }

    private sealed class Response(TimeSpan deadline, Action arrive, Action<Exception> fail)
    {
        public TimeSpan Deadline => deadline;

        public Action Arrive => arrive;

        public Action<Exception> Fail => fail;

        public double Left { get; set; }
    }
}
