using System.Net.Sockets;
using System.Security.Authentication;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Grpc;

namespace HarmonyDB.Cli.Errors;

/// <summary>A failed request as the command line reports it.</summary>
/// <param name="Kind">Decides the exit code and the remedy.</param>
/// <param name="Message">The endpoint and its error text.</param>
internal sealed record RequestFailure(FailureKind Kind, string Message)
{
    /// <inheritdoc cref="HarmonyException.IsTransient"/>
    public bool IsTransient { get; private init; }

    /// <summary>The exit code of a command that ends with this failure.</summary>
    public int ExitCode => Kind switch
    {
        FailureKind.Unavailable => Errors.ExitCode.Unavailable,
        FailureKind.OutcomeUnknown => Errors.ExitCode.OutcomeUnknown,
        FailureKind.NotFound => Errors.ExitCode.NotFound,
        _ => Errors.ExitCode.Failed,
    };

    /// <summary>What the user can do. For an unknown outcome the command supplies that.</summary>
    public string Remedy => ConnectionRemedy ?? Kind switch
    {
        FailureKind.Unavailable => "harmony status shows which nodes respond; --endpoints or HARMONY_ENDPOINTS names "
            + "others",
        FailureKind.Busy => "again in a moment, with fewer requests at a time; large reads with a limit",
        FailureKind.NoSpace => "free space on the leader's disk; harmony status shows which node has NOSPACE",
        FailureKind.NotLoggedIn => "--user NAME with its password, or HARMONY_USER and HARMONY_PASSWORD",
        FailureKind.Denied => "harmony user get NAME shows the user's roles, and harmony role get ROLE what they allow",
        FailureKind.TooLarge => "smaller keys and values, fewer at a time; large reads with a limit",
        _ => "",
    };

    /// <summary>What the user can do if the connection failed for a known cause; otherwise null.</summary>
    public string? ConnectionRemedy { get; private init; }

    /// <summary>Describes an exception of either client; returns null for any other exception.</summary>
    public static RequestFailure? Of(Exception exception) => exception switch
    {
        EtcdException call => new(
            KindOf(call),
            call.Detail.Contains(call.Endpoint.Authority, StringComparison.Ordinal)
                ? call.Detail
                : $"{call.Endpoint.Authority}: {call.Detail}")
        {
            ConnectionRemedy = ConnectionRemedyOf(call),
            IsTransient = call.IsTransient,
        },
        HarmonyException { InnerException: EtcdException call } => Of(call),
        HarmonyException other =>
            new(other.MayHaveHappened ? FailureKind.OutcomeUnknown : FailureKind.Failed, other.Message)
            {
                IsTransient = other.IsTransient,
            },
        _ => null,
    };

    private static string? ConnectionRemedyOf(EtcdException call) => call switch
    {
        { Detail: CallFailure.ClosedAfterHandshake } =>
            "--cert and --key with a client certificate from a CA in the node's trusted-ca-file",
        _ when call.Detail.Contains("clear text there", StringComparison.Ordinal) =>
            "an endpoint with http://, and no TLS options",
        _ when call.Detail.Contains("TLS there", StringComparison.Ordinal) =>
            "--cacert with the CA of the node's certificate, and an endpoint with https://",
        _ when CallFailure.Chain(call).Any(cause => cause is AuthenticationException) =>
            "--cacert with the CA of the node's certificate, and an endpoint whose host is in that certificate",
        _ => CallFailure.Chain(call).OfType<SocketException>().FirstOrDefault()?.SocketErrorCode switch
        {
            SocketError.ConnectionRefused =>
                "harmony start to run a node; --endpoints or HARMONY_ENDPOINTS to name a running one",
            SocketError.HostNotFound or SocketError.TryAgain or SocketError.NoData =>
                "a host name that resolves on this machine, in --endpoints or HARMONY_ENDPOINTS",
            _ => null,
        },
    };

    private static FailureKind KindOf(EtcdException call)
    {
        return call.StatusCode switch
        {
            _ when call.MayHaveHappened => FailureKind.OutcomeUnknown,
            GrpcStatusCode.Unavailable or GrpcStatusCode.DeadlineExceeded => FailureKind.Unavailable,
            GrpcStatusCode.ResourceExhausted when Says("database space exceeded") => FailureKind.NoSpace,
            GrpcStatusCode.ResourceExhausted when Says("message larger than max") => FailureKind.TooLarge,
            GrpcStatusCode.ResourceExhausted => FailureKind.Busy,
            GrpcStatusCode.NotFound => FailureKind.NotFound,
            GrpcStatusCode.FailedPrecondition when Says("name not found") => FailureKind.NotFound,
            GrpcStatusCode.PermissionDenied => FailureKind.Denied,
            _ when EtcdErrors.AsksForLogin(call.Detail) || Says("authentication failed") => FailureKind.NotLoggedIn,
            GrpcStatusCode.FailedPrecondition when Says("in sync with leader") => FailureKind.NotCaughtUp,
            GrpcStatusCode.InvalidArgument when Says("request is too large") => FailureKind.TooLarge,
            _ => FailureKind.Failed,
        };

        bool Says(string text) => call.Detail.Contains(text, StringComparison.Ordinal);
    }
}
