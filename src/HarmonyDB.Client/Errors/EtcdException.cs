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

    /// <summary>The node's own words.</summary>
    public string Detail { get; }

    /// <summary>The node that was asked last.</summary>
    public Uri Endpoint { get; }

    /// <summary>False when it is certain that nothing was written. Always false for reads.</summary>
    public bool MayHaveHappened { get; }

    /// <inheritdoc cref="HarmonyDB.Client.HarmonyException.IsTransient"/>
    public bool IsTransient => StatusCode != GrpcStatusCode.Cancelled && RemoteFailures.Of(this).IsTransient;

    /// <summary>
    /// Whether the node said that it knows no leader, or makes its store anew. Another does better, or it does itself
    /// in a moment.
    /// </summary>
    internal bool IsWithoutLeader =>
        StatusCode == GrpcStatusCode.Unavailable
        && (Detail == EtcdErrors.NoLeader.Message || Detail == EtcdErrors.WatchInterrupted.Message);

}
