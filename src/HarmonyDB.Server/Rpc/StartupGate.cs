using HarmonyDB.Client;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Server.Rpc;

/// <summary>
/// Holds calls back while the node starts, as etcd does, instead of failing them at once. A call waits until the node
/// can be read, and one that asks for a leader until the node has also known one. Neither condition is checked again.
/// </summary>
/// <remarks>Thread-safe.</remarks>
/// <param name="timeout">How long a call waits before it runs anyway.</param>
/// <param name="maxWaiting">The most calls that wait; further ones run at once.</param>
internal sealed class StartupGate(TimeSpan timeout, int maxWaiting)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);
    private static readonly byte[] AnyKey = [0];

    private readonly TaskCompletionSource _readable = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _open = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _waiting;

    /// <summary>Whether no call has to wait any more.</summary>
    public bool IsOpen => _open.Task.IsCompleted;

    /// <summary>Whether damage has stalled the store. A backup then fails at once, and names it.</summary>
    public Func<bool> IsStalled { get; init; } = static () => false;

    /// <summary>Polls the node until the gate is open. It also opens when the node or the server stops.</summary>
    public async Task OpenWhenStartedAsync(IHarmonyDb database, CancellationToken stopping)
    {
        try
        {
            while (!stopping.IsCancellationRequested && !await HasStartedAsync(database))
            {
                await Task.Delay(PollInterval, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        finally
        {
            _readable.TrySetResult();
            _open.SetResult();
        }
    }

    /// <summary>Waits until a call may run.</summary>
    /// <exception cref="OperationCanceledException">The call is over.</exception>
    public async Task WaitAsync(RpcCall call, RpcMethod method, bool needsLeader)
    {
        if (method.Path == EtcdMethods.Status || method.Path.StartsWith("/grpc.health.", StringComparison.Ordinal)
            || call.Header(EtcdMethods.FailFastHeader) is not null
            || (method.Path == EtcdMethods.Snapshot && IsStalled()))
        {
            return;
        }

        if (Interlocked.Increment(ref _waiting) <= maxWaiting)
        {
            await (needsLeader ? _open.Task : _readable.Task)
                .WaitAsync(timeout, call.Cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        Interlocked.Decrement(ref _waiting);
        call.Cancellation.ThrowIfCancellationRequested();
    }

    private async Task<bool> HasStartedAsync(IHarmonyDb database)
    {
        try
        {
            var status = await database.StatusAsync();
            if (status.Header.MemberId == 0)
            {
                return false;
            }

            await database.ReadAsync(AnyKey, 0, static (_, _) => 0, ReadConsistency.Serializable);
            _readable.TrySetResult();
            return status.Leader != 0;
        }
        catch (HarmonyException failure)
        {
            return failure is NodeStoppedException;
        }
    }
}
