using Google.Protobuf;
using HarmonyDB.Client;

namespace HarmonyDB.Server.Client;

/// <summary>
/// One write on its way through a client's permits. While it waits here, a timeout means that nothing was written. In a
/// connection's buffers its outcome would be unknown, and it would delay all other calls. One attempt at a time.
/// </summary>
/// <param name="path">The method.</param>
/// <param name="request">The request, which nobody changes.</param>
/// <param name="parser">Parses the response.</param>
/// <param name="needsLeader">Whether a node without a leader rejects it instead of waiting.</param>
/// <param name="ticket">Set if it may wait out a burst.</param>
internal sealed class AdmittedWrite<T>(
    string path, IMessage request, MessageParser<T> parser, bool needsLeader = true, Ticket? ticket = null)
    where T : class, IMessage<T>
{
    private readonly int _bytes = request.CalculateSize();
    private readonly Ticket _ticket = ticket ?? new(Lane.Ordinary, default);

    /// <summary>What it takes of the memory budget.</summary>
    public long MemoryBytes => _bytes + Budgets.CallBytes;

    /// <summary>The budget that it should ask now.</summary>
    /// <exception cref="InvalidOperationException">The option that sets its size is invalid.</exception>
    public MemoryBudget ChooseBudget() =>
        Budgets.OptionProblem is { } problem ? throw new InvalidOperationException(problem)
        : request is Etcd.DeleteRangeRequest or Etcd.LeaseRevokeRequest ? Budgets.BacklogOrReserve(MemoryBytes)
        : Budgets.Backlog;

    /// <inheritdoc cref="PermitGate.EnterAsync"/>
    public Task<PermitGate.Pass?> EnterAsync(PermitGate gate, TimeSpan timeout, CancellationToken token) =>
        gate.EnterAsync(_ticket.LaneFor(_bytes), Math.Max(_bytes, Budgets.ClientCallWeight), timeout, _ticket, token);

    /// <inheritdoc cref="SessionWrite.TryBegin"/>
    public SessionWrite? TryBeginIn(WriteSession session) => SessionWrite.TryBegin(session, request);

    /// <summary>Gives each attempt its own permit, so that none is held during the pauses between them.</summary>
    public Func<Uri, CallDeadline, Task<T>> Attempts(
        PermitGate gate, PermitGate.Pass? first, GrpcTransport transport, SessionWrite? inSession = null) =>
        async (endpoint, deadline) =>
        {
            using PermitGate.Pass? pass =
                first ?? await EnterAsync(gate, deadline.Remaining, deadline.Token).ConfigureAwait(false);
            first = null;
            if (pass is null)
            {
                deadline.ThrowIfCancelledByCaller();
                throw EtcdException.NotSent(endpoint);
            }

            Task<T> call = inSession?.SendAsync(transport, endpoint, parser, deadline)
                ?? transport.CallAsync(endpoint, path, request, parser, isWrite: true, deadline, needsLeader);
            T response = await call.ConfigureAwait(false);
            pass.HasSucceeded = true;
            return response;
        };
}
