using System.IO.Pipelines;
using HarmonyDB.Client;
using HarmonyDB.Server.Grpc;

namespace HarmonyDB.Server.Rpc;

/// <summary>
/// Bounds the memory of partly received messages across all connections, and the time that one may take. A stalled
/// caller holds memory that others need.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class PartialMessageBudget
{
    private readonly long _bytesMax;
    private readonly MemoryBudget _memory = Budgets.Buffers.Part();

    /// <param name="bytesMax">The total limit in bytes. A single message may exceed it while there is no other.</param>
    /// <param name="timeout">
    /// How long a message may take once it has begun. For a call with only one message, the time starts with the call.
    /// </param>
    public PartialMessageBudget(long bytesMax, TimeSpan timeout)
    {
        _bytesMax = bytesMax;
        Timeout = timeout;
    }

    /// <summary>How long a message may take.</summary>
    public TimeSpan Timeout { get; }

    /// <summary>The status for a message that does not arrive in time.</summary>
    public GrpcStatusException Late() =>
        new(GrpcStatusCode.DeadlineExceeded, $"grpc: the message did not arrive within {Timeout.TotalSeconds:F0} s; "
            + "nothing was executed");

    private void Change(long before, long now)
    {
        var bytes = _memory.Add(now - before);
        if (now > before && bytes > _bytesMax && bytes > now)
        {
            _memory.Add(before - now);
            throw new GrpcStatusException(GrpcStatus.TooManyRequests);
        }
    }

    /// <summary>One incoming message, until it is disposed. For one thread at a time.</summary>
    /// <param name="all">The budget that counts it; may be null.</param>
    /// <param name="cancellationToken">Ends the wait for it.</param>
    internal sealed class Message(PartialMessageBudget? all, CancellationToken cancellationToken) : IDisposable
    {
        private CancellationTokenSource? _late;
        private long _bytes;

        /// <summary>Waits for more of a body, and returns all of it that has arrived.</summary>
        /// <exception cref="GrpcStatusException">It takes too long.</exception>
        public async ValueTask<ReadResult> ReadAsync(PipeReader body)
        {
            try
            {
                return await body.ReadAsync(_late?.Token ?? cancellationToken);
            }
            catch (OperationCanceledException)
                when (_late is { IsCancellationRequested: true } && !cancellationToken.IsCancellationRequested)
            {
                throw all!.Late();
            }
        }

        /// <summary>Counts the bytes of the message so far. Its timeout starts with the first of them.</summary>
        /// <exception cref="GrpcStatusException">The budget is exhausted.</exception>
        public void Keep(long bytes)
        {
            if (all is null || bytes == _bytes)
            {
                return;
            }

            all.Change(_bytes, bytes);
            _bytes = bytes;
            if (_late is null)
            {
                _late = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
                _late.CancelAfter(all.Timeout);
            }
        }

        /// <inheritdoc/>
        public void Dispose()
        {
            all?.Change(_bytes, 0);
            _bytes = 0;
            _late?.Dispose();
        }
    }
}
