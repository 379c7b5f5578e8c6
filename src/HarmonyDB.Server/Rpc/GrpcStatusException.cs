using HarmonyDB.Server.Grpc;

namespace HarmonyDB.Server.Rpc;

/// <summary>Ends a call with a status; the message is meant for the caller.</summary>
internal sealed class GrpcStatusException : Exception
{
    public GrpcStatusException(GrpcStatus status)
        : base(status.Message)
    {
        Status = status;
    }

    public GrpcStatusException(GrpcStatusCode code, string message)
        : this(new GrpcStatus(code, message))
    {
    }

    public GrpcStatus Status { get; }

    /// <summary>Rejects a field that this version does not support, so that it is never silently ignored.</summary>
    public static GrpcStatusException NotSupported(string message, string field)
        => new(GrpcStatusCode.Unimplemented, $"{message}.{field} is not supported by this version of HarmonyDB");
}
