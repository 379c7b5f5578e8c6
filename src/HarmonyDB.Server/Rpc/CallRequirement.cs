using HarmonyDB.Server.Grpc;

namespace HarmonyDB.Server.Rpc;

/// <summary>
/// What a caller may ask of the server for the length of a call, by a header. The call is refused, or ends, without it.
/// </summary>
internal abstract class CallRequirement
{
    /// <summary>Whether the caller asks for it.</summary>
    public abstract bool IsAskedFor(RpcCall call);

    /// <summary>Looks once, before the call begins.</summary>
    /// <param name="isLasting">Whether the call is one that lasts.</param>
    /// <param name="cancellationToken">Gives up looking.</param>
    /// <exception cref="GrpcStatusException">It is not met.</exception>
    public abstract Task ThrowIfUnmetAsync(bool isLasting, CancellationToken cancellationToken);

    /// <summary>Keeps an eye on it while a call lasts.</summary>
    /// <param name="onUnmet">
    /// Is told once, on any thread, when it is no longer met, with what the call is to end with.
    /// </param>
    /// <returns>Ends it. What is under way then may still be told.</returns>
    public abstract IDisposable Watch(Action<GrpcStatus> onUnmet);
}
