namespace HarmonyDB.Server.Grpc;

/// <summary>What the trailers of a call say.</summary>
internal readonly record struct GrpcStatus(GrpcStatusCode Code, string Message)
{
    public const string CodeHeader = "grpc-status";
    public const string MessageHeader = "grpc-message";

    public static GrpcStatus Ok { get; } = new(GrpcStatusCode.Ok, "");

    /// <summary>The server holds as much as it may; etcd's words.</summary>
    public static GrpcStatus TooManyRequests { get; } = new(GrpcStatusCode.ResourceExhausted, "etcdserver: too many requests");

    /// <summary>For the record: there is nobody left to read it.</summary>
    public static GrpcStatus CallerGone { get; } = new(GrpcStatusCode.Cancelled, "the caller is gone");
}
