using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Grpc;

namespace HarmonyDB.RemoteAccess;

/// <summary>Why a stream to a server has failed.</summary>
/// <param name="Text">The cause, with its remedy.</param>
/// <param name="NeedsOperator">Whether it lasts until a setting or the server is changed.</param>
internal sealed record LinkFailure(string Text, bool NeedsOperator = true)
{
    /// <summary>Whether the server has rejected the login itself, and not only a token.</summary>
    public bool RejectsLogin { get; private init; }

    /// <summary>Describes the exception of a link with these options.</summary>
    public static LinkFailure Of(Exception failure, EtcdClientOptions options)
    {
        if (failure is not EtcdException call)
        {
            return new(failure.Message);
        }

        if (OfLogin(call, options.Credentials?.Name) is { } login)
        {
            return login with { RejectsLogin = login.NeedsOperator };
        }

        return OfConnection(call) ?? call switch
        {
            { IsUnknownMethod: true } =>
                new("A connection string needs HarmonyDB 0.10.0 or later on the server. Upgrade all members."),
            { StatusCode: GrpcStatusCode.Unimplemented, Detail: "" } =>
                new("A proxy has no route for the call. Let it pass all paths to the servers, as gRPC."),
            { StatusCode: GrpcStatusCode.Unimplemented or GrpcStatusCode.FailedPrecondition } => new(Sentence(call)),
            _ => new(Sentence(call), NeedsOperator: false),
        };
    }

    private static string Sentence(EtcdException call) => $"{call.Detail.TrimEnd('.')}.";

    private static LinkFailure? OfLogin(EtcdException call, string? user) =>
        (EtcdFailures.Of(call) as AuthException)?.Reason switch
        {
            null => null,
            AuthRefusal.AuthenticationFailed => new(
                $"The server rejected the user \"{user}\" or its password. Correct Username and Password in the "
                + $"connection string, or create the user: harmony user add {user} --application."),
            AuthRefusal.NoPasswordUser => new(
                $"The user \"{user}\" has no password. Replace Username and Password in the connection string by "
                + "CertificateFile and KeyFile."),
            _ when user is null => new(
                "The server requires a login. Add Username and Password to the connection string. This creates a "
                + "user: harmony user add NAME --application."),
            _ => new("The login has ended, and is being renewed.", NeedsOperator: false),
        };

    private static LinkFailure? OfConnection(EtcdException call) => CallFailure.ProblemOf(call) switch
    {
        ConnectionProblem.NodeSpeaksTls or ConnectionProblem.NodeSpeaksClearText => new(Sentence(call)),
        ConnectionProblem.NodeCertificateRejected =>
            new($"{Sentence(call)} Check the host name and CaFile in the connection string."),

        // A server that is stopping closes a connection in the same way.
        ConnectionProblem.ClientCertificateRejected =>
            new($"{Sentence(call)} Check CertificateFile and KeyFile in the connection string.", NeedsOperator: false),
        _ => null,
    };
}
