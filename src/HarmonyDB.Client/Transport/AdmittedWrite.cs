using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Server.Grpc;

namespace HarmonyDB.Server.Client;

/// <summary>
/// One write on its way through a client's permits. While it waits here, a timeout means that nothing was written. In a
/// connection's buffers its outcome would be unknown, and it would delay all other calls. One attempt at a time.
/// </summary>
/// <param name="gate">The client's permits.</param>
/// <param name="request">The write.</param>
/// <param name="ticket">Set if it may wait out a burst.</param>
internal sealed class AdmittedWrite(PermitGate gate, IMessage request, Ticket? ticket)
{
    private readonly int _bytes = request.CalculateSize();
    private readonly Ticket _ticket = ticket ?? new(Lane.Ordinary, default);

    /// <summary>What it takes of the memory budget.</summary>
    public long MemoryBytes => _bytes + Budgets.CallBytes;

    /// <summary>Copies a message. The usual writes share their bytes, which are immutable.</summary>
    public static IMessage Copy(IMessage message) => message switch
    {
        Etcd.PutRequest put => put.Clone(),
        Etcd.TxnRequest txn => txn.Clone(),
        Journal.WriteRequest write => write.Clone(),
        _ => message.Descriptor.Parser.ParseFrom(message.ToByteArray()),
    };

    /// <summary>The failure of a write that got no permit.</summary>
    public static EtcdException NotSent(Uri endpoint) => new(
        GrpcStatusCode.DeadlineExceeded,
        "the write was not sent, because earlier ones are not complete: write less at once, or wait longer",
        endpoint,
        mayHaveHappened: false);

    /// <inheritdoc cref="PermitGate.EnterAsync"/>
    public Task<PermitGate.Pass?> EnterAsync(TimeSpan timeout, CancellationToken token) =>
        gate.EnterAsync(_ticket.LaneFor(_bytes), Math.Max(_bytes, Budgets.ClientCallWeight), timeout, _ticket, token);

    /// <summary>Gives each attempt its own permit, so that none is held during the pauses between them.</summary>
    public Func<Uri, CallDeadline, Task<T>> Attempts<T>(
        PermitGate.Pass? first, Func<Uri, CallDeadline, Task<T>> call) =>
        async (endpoint, deadline) =>
        {
            using PermitGate.Pass? pass =
                first ?? await EnterAsync(deadline.Remaining, deadline.Token).ConfigureAwait(false);
            first = null;
            if (pass is null)
            {
                deadline.ThrowIfCancelledByCaller();
                throw NotSent(endpoint);
            }

            T response = await call(endpoint, deadline).ConfigureAwait(false);
            pass.HasSucceeded = true;
            return response;
        };
}
