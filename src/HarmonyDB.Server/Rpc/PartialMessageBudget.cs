using System.IO.Pipelines;
using HarmonyDB.Server.Grpc;

namespace HarmonyDB.Server.Rpc;

/// <summary>
/// What is kept of messages that have come in part, on all connections together, and how long one may take. A caller
/// that does not go on holds memory that others need.
/// </summary>
/// <remarks>Safe for use from any thread.</remarks>
internal sealed class PartialMessageBudget
{
    private readonly long _bytesMax;
    private long _bytes;

    /// <param name="bytesMax">Most bytes together; one message may have more while there is no other.</param>
    /// <param name="timeout">
    /// How long a message may take once it has begun, and that of a call that has only one in any case.
    /// </param>
    public PartialMessageBudget(long bytesMax, TimeSpan timeout)
    {
        _bytesMax = bytesMax;
        Timeout = timeout;
    }

    /// <summary>How long a message may take.</summary>
    public TimeSpan Timeout { get; }

    /// <summary>What a message that does not come in time is answered.</summary>
    public GrpcStatusException Late() =>
        new(GrpcStatusCode.DeadlineExceeded, $"grpc: the message did not arrive within {Timeout.TotalSeconds:F0} s; "
            + "nothing was executed");

    private void Change(long before, long now)
    {
        var bytes = Interlocked.Add(ref _bytes, now - before);
        if (now > before && bytes > _bytesMax && bytes > now)
        {
            Interlocked.Add(ref _bytes, before - now);
            throw new GrpcStatusException(GrpcStatus.TooManyRequests);
        }
    }

    /// <summary>One message on its way, until it is disposed of. For one thread at a time.</summary>
    /// <param name="all">Counts it; null for nobody.</param>
    /// <param name="cancellationToken">Ends the wait for it.</param>
    internal sealed class Message(PartialMessageBudget? all, CancellationToken cancellationToken) : IDisposable
    {
        private CancellationTokenSource? _late;
        private long _bytes;

        /// <summary>What has come of a body, and more than the last time.</summary>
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

        /// <summary>Counts what is kept of the message so far. Its time begins with the first of it.</summary>
        /// <exception cref="GrpcStatusException">There is too much of all messages.</exception>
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
