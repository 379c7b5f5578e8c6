using HarmonyDB.Server.Grpc;

namespace HarmonyDB.Server.Rpc;

/// <summary>
/// A condition that a caller may require of the server, by a header, for the length of a call. The call is rejected, or
/// ends, if it is not met.
/// </summary>
internal abstract class CallRequirement
{
    /// <summary>Whether the caller requires it.</summary>
    public abstract bool IsAskedFor(RpcCall call);

    /// <summary>Checks it once, before the call begins.</summary>
    /// <param name="isLongLived">Whether the call is long-lived.</param>
    /// <param name="cancellationToken">Gives up looking.</param>
    /// <exception cref="GrpcStatusException">It is not met.</exception>
    public abstract Task ThrowIfUnmetAsync(bool isLongLived, CancellationToken cancellationToken);

    /// <summary>Monitors it during a long-lived call.</summary>
    /// <param name="onUnmet">
    /// Called once, on any thread, when it is no longer met, with the status to end the call with.
    /// </param>
    /// <returns>Ends the monitoring. A callback in progress may still run.</returns>
    public abstract IDisposable Watch(Action<GrpcStatus> onUnmet);
}
