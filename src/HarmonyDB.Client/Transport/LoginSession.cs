using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;

namespace HarmonyDB.Server.Client;

/// <summary>A client's token. It logs in when there is none; concurrent calls to a node share one login.</summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class LoginSession(UserCredentials credentials)
{
    /// <summary>How often one call is repeated after a new login.</summary>
    public const int MaxRetries = 2;

    // By connection, so that a login on a node that hangs does not hold up the calls to the others.
    private readonly Dictionary<(GrpcTransport, Uri, int Address), Task> _inFlight = [];
    private Ticket? _current;

    /// <summary>The current login, or a new one on this node, which needs a leader only if its call does.</summary>
    /// <exception cref="EtcdException">The login failed. The call that needs it has not been sent.</exception>
    public ValueTask<Ticket> GetAsync(GrpcTransport transport, Uri endpoint, CallDeadline deadline, bool needsLeader) =>
        Volatile.Read(ref _current) is { } current
            ? new(current)
            : new(LogInAsync(transport, endpoint, deadline, needsLeader));

    /// <summary>Drops a login that a node rejected, unless there is a newer one already.</summary>
    public void Reject(Ticket? ticket) => Interlocked.CompareExchange(ref _current, null, ticket);

    private async Task<Ticket> LogInAsync(
        GrpcTransport transport, Uri endpoint, CallDeadline deadline, bool needsLeader)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var connection = (transport, endpoint, transport.AddressOf(endpoint));
        while (true)
        {
            Task? other;
            lock (_inFlight)
            {
                if (Volatile.Read(ref _current) is { } current)
                {
                    return current;
                }

                if (!_inFlight.TryGetValue(connection, out other))
                {
                    _inFlight.Add(connection, done.Task);
                    break;
                }
            }

            await other.WaitAsync(deadline.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            deadline.ThrowIfCancelledByCaller();
            if (deadline.IsOver)
            {
                throw new EtcdException(
                    GrpcStatusCode.DeadlineExceeded, "no login before the deadline", endpoint, false);
            }
        }

        try
        {
            var ticket = new Ticket(
                await AuthenticateAsync(transport, endpoint, deadline, needsLeader).ConfigureAwait(false));
            Volatile.Write(ref _current, ticket);
            return ticket;
        }
        finally
        {
            lock (_inFlight)
            {
                _inFlight.Remove(connection);
            }

            done.SetResult();
        }
    }

    private async Task<string?> AuthenticateAsync(
        GrpcTransport transport, Uri endpoint, CallDeadline deadline, bool needsLeader)
    {
        try
        {
            var request = new AuthenticateRequest { Name = credentials.Name, Password = credentials.Password };
            AuthenticateResponse response = await transport.CallAsync(
                endpoint, EtcdMethods.Authenticate, request, AuthenticateResponse.Parser, isWrite: false, deadline,
                needsLeader).ConfigureAwait(false);
            return response.Token;
        }
        catch (EtcdException failure) when (failure.Detail == EtcdErrors.AuthNotEnabled.Message)
        {
            return null;
        }
    }

    /// <summary>The result of one login.</summary>
    /// <param name="token">Null if authentication was disabled.</param>
    internal sealed class Ticket(string? token)
    {
        public string? Token { get; } = token;
    }
}
