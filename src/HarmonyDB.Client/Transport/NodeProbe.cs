using Google.Protobuf;
using HarmonyDB.Server.Etcd;

namespace HarmonyDB.Server.Client;

/// <summary>Calls without content, which show who responds at an endpoint. Thread-safe.</summary>
/// <param name="transport">Has no login.</param>
internal sealed class NodeProbe(GrpcTransport transport)
{
    private static readonly TimeSpan HeldHeadersDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>Whether a proxy may have blocked a call's path, with a status or by resetting the stream.</summary>
    public static bool MayBeOfProxy(EtcdException? failure) => failure switch
    {
        null => false,
        { InnerException: null } => ProxyStatus.In(failure.Detail) is not null,
        _ => CallFailure.ProblemOf(failure) == ConnectionProblem.Other
            && CallFailure.Chain(failure).Any(cause => cause is IOException),
    };

    /// <summary>
    /// Returns once a node has responded in clear text. A port that speaks TLS would reject a password only after it
    /// has crossed the network.
    /// </summary>
    /// <remarks>
    /// A proxy's own response proves nothing: Traefik sends status 404 on its TLS port, and so does a proxy that passes
    /// only some paths. An empty login comes last, since it counts as a failed one.
    /// </remarks>
    /// <exception cref="EtcdException">No node has responded.</exception>
    public async Task ProveClearTextAsync(Uri endpoint, CallDeadline deadline)
    {
        // A node responds for an unknown service at once, whatever its own state.
        var health = new HealthCheckRequest { Service = "probe" };
        EtcdException? failure = await AskAsync(
            endpoint, EtcdMethods.HealthCheck, health, HealthCheckResponse.Parser, deadline).ConfigureAwait(false);
        if (MayBeOfProxy(failure))
        {
            failure = await AskStatusAsync(endpoint, deadline).ConfigureAwait(false);
        }

        if (MayBeOfProxy(failure))
        {
            failure = await AskAsync(
                endpoint, EtcdMethods.Authenticate, new AuthenticateRequest(), AuthenticateResponse.Parser, deadline)
                .ConfigureAwait(false);
        }

        if (failure is not null)
        {
            throw failure;
        }
    }

    /// <summary>Waits for a call's headers, or for another call's response, which shows that nothing hangs.</summary>
    /// <remarks>nginx may hold the headers back until a message follows, which an upload has only at its end.</remarks>
    public async Task HeadersOrResponseAsync(Task headers, Uri endpoint, TimeSpan timeout, CancellationToken token)
    {
        _ = headers.ContinueWith(static late => late.Exception, TaskScheduler.Default);
        await headers.WaitAsync(HeldHeadersDelay, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!headers.IsCompleted)
        {
            Task<bool> responds = RespondsAsync(endpoint, timeout, token);
            if (await Task.WhenAny(headers, responds).ConfigureAwait(false) == responds
                && await responds.ConfigureAwait(false))
            {
                return;
            }
        }

        await headers.ConfigureAwait(false);
    }

    // With one of etcd's own paths: a proxy may close the whole connection for an unknown one.
    private async Task<bool> RespondsAsync(Uri endpoint, TimeSpan timeout, CancellationToken token)
    {
        using var deadline = new CallDeadline(timeout, token);
        return await AskStatusAsync(endpoint, deadline).ConfigureAwait(false) is null or { InnerException: null };
    }

    private Task<EtcdException?> AskStatusAsync(Uri endpoint, CallDeadline deadline) =>
        AskAsync(endpoint, EtcdMethods.Status, new StatusRequest(), StatusResponse.Parser, deadline);

    // Null if a node has responded, if only with a rejection.
    private async Task<EtcdException?> AskAsync<TResponse>(
        Uri endpoint, string path, IMessage request, MessageParser<TResponse> parser, CallDeadline deadline)
        where TResponse : class, IMessage<TResponse>
    {
        try
        {
            await transport.CallAsync(endpoint, path, request, parser, isWrite: false, deadline).ConfigureAwait(false);
            return null;
        }
        catch (EtcdException failure)
        {
            return failure.InnerException is null && ProxyStatus.In(failure.Detail) is null ? null : failure;
        }
    }
}
