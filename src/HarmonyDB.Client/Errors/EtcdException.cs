using HarmonyDB.Server.Grpc;

namespace HarmonyDB.Server.Client;

/// <summary>A call to a node failed.</summary>
public sealed class EtcdException : Exception
{
    /// <summary>Creates the exception.</summary>
    internal EtcdException(
        GrpcStatusCode statusCode, string detail, Uri endpoint, bool mayHaveHappened, Exception? innerException = null)
        : base($"{endpoint.Authority}: {detail} ({statusCode})", innerException)
    {
        StatusCode = statusCode;
        Detail = detail;
        Endpoint = endpoint;
        MayHaveHappened = mayHaveHappened;
    }

    /// <summary>
    /// The status of the call, as the node gave it, or as the client concluded from a failed connection or a passed
    /// deadline.
    /// </summary>
    public GrpcStatusCode StatusCode { get; }

    /// <summary>The node's error message, verbatim.</summary>
    public string Detail { get; }

    /// <summary>The node that was tried last.</summary>
    public Uri Endpoint { get; }

    /// <summary>False when it is certain that nothing was written. Always false for reads.</summary>
    public bool MayHaveHappened { get; }

    /// <inheritdoc cref="HarmonyDB.Client.HarmonyException.IsTransient"/>
    public bool IsTransient => StatusCode != GrpcStatusCode.Cancelled && EtcdFailures.Of(this).IsTransient;

    /// <inheritdoc cref="GrpcStatus.Rule"/>
    internal string? Rule { get; init; }

    /// <summary>
    /// Whether the node reported that it knows no leader, or is rebuilding its store. Another node may succeed, or the
    /// same one shortly.
    /// </summary>
    internal bool IsWithoutLeader =>
        StatusCode == GrpcStatusCode.Unavailable
        && (Detail == EtcdErrors.NoLeader.Message || Detail == EtcdErrors.WatchInterrupted.Message);

    /// <summary>Whether a node lacks the method. A proxy without a route gives the same status code.</summary>
    /// <remarks>Envoy's response then has no message.</remarks>
    internal bool IsUnknownMethod =>
        StatusCode == GrpcStatusCode.Unimplemented && Detail.Length > 0 && ProxyStatus.In(Detail) is null;

    /// <summary>The failure of a write that waited in the client for too long.</summary>
    internal static EtcdException NotSent(Uri endpoint) => new(
        GrpcStatusCode.DeadlineExceeded,
        "the write was not sent, because earlier ones are not complete: write less at once, or wait longer",
        endpoint,
        mayHaveHappened: false);
}
