namespace HarmonyDB.Server.Grpc;

/// <summary>The status in a call's trailers.</summary>
internal readonly record struct GrpcStatus(GrpcStatusCode Code, string Message)
{
    public const string CodeHeader = "grpc-status";
    public const string MessageHeader = "grpc-message";
    public const string RuleHeader = "harmony-rule";

    public static GrpcStatus Ok { get; } = new(GrpcStatusCode.Ok, "");

    /// <summary>The server holds as much as it may; etcd's words.</summary>
    public static GrpcStatus TooManyRequests { get; } = new(
        GrpcStatusCode.ResourceExhausted, "etcdserver: too many requests");

    /// <summary>Only for metrics and logs, since the caller is gone.</summary>
    public static GrpcStatus CallerGone { get; } = new(GrpcStatusCode.Cancelled, "the caller is gone");

    /// <summary>The name of the journal's rule that has refused the call; null for another cause.</summary>
    public string? Rule { get; init; }
}
