using System.Buffers.Binary;
using System.Security.Cryptography;
using Akka.Actor;
using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Requests;

namespace HarmonyDB.Node;

/// <summary>Leases as a caller asks for them: what can be decided here, such as an id, and outcomes turned into results and exceptions.</summary>
internal sealed class LeaseAdministration
{
    private static readonly TimeSpan AnswerSlack = TimeSpan.FromSeconds(2);

    private readonly LocalNode _node;
    private readonly RequestOptions _options;

    /// <summary>Creates it for a node.</summary>
    /// <param name="node">The node.</param>
    /// <param name="options">How its requests are submitted.</param>
    public LeaseAdministration(LocalNode node, RequestOptions options)
    {
        _node = node;
        _options = options;
    }

    // As in etcd: a holder must be able to renew it although the leader falls in between.
    private long TimeToLiveMinimum => (long)Math.Ceiling(1.5 * _node.Settings.Raft.ElectionTimeoutMaximum.TotalSeconds);

    /// <summary>Creates a lease.</summary>
    public async Task<LeaseResult> GrantAsync(GrantLeaseRequest request, CancellationToken cancellationToken)
    {
        double seconds = Math.Ceiling(request.TimeToLive.TotalSeconds);
        if (seconds > KeyspaceLayout.LeaseSecondsMax)
        {
            throw new LeaseException(
                LeaseRefusal.TimeToLiveTooLong, $"A lease can live {KeyspaceLayout.LeaseSecondsMax} s at most, not {seconds} s.");
        }

        long timeToLive = Math.Max((long)seconds, TimeToLiveMinimum);
        while (true)
        {
            long id = request.Id != 0 ? request.Id : RandomId();
            try
            {
                var grant = new Command { LeaseGrant = new LeaseGrantCommand { Id = id, TimeToLive = timeToLive } };
                CommandResult result = await _node.Gateway.WriteAsync(grant, _options, cancellationToken).ConfigureAwait(false);
                return new LeaseResult(_node.Header(result.Revision), id, TimeSpan.FromSeconds(timeToLive));
            }
            catch (LeaseException e) when (request.Id == 0 && e.Reason == LeaseRefusal.AlreadyExists)
            {
                // One in 2^63 for each lease there is; another will do.
            }
        }
    }

    /// <summary>Ends a lease.</summary>
    public async Task<RevokeLeaseResult> RevokeAsync(long id, CancellationToken cancellationToken)
    {
        if (id == 0)
        {
            throw CommandRefusals.LeaseNotFound(id);
        }

        CommandResult result = await _node.Gateway.WriteAsync(new Command { LeaseRevoke = new LeaseRevokeCommand { Id = id } }, _options, cancellationToken).ConfigureAwait(false);
        return new RevokeLeaseResult(_node.Header(result.Revision), result.Deleted);
    }

    /// <summary>Renews a lease.</summary>
    public async Task<LeaseResult> KeepAliveAsync(long id, CancellationToken cancellationToken)
    {
        // Taken before, as in etcd: at a revision that ended the lease it must not seem to go on.
        ResponseHeader header = Here();
        LeaseAnswer answer = await AskAsync(id, renews: true, cancellationToken).ConfigureAwait(false);
        return new LeaseResult(header, id, TimeSpan.FromSeconds(answer.TimeToLive));
    }

    /// <summary>What is left of a lease.</summary>
    public async Task<TimeToLiveResult> TimeToLiveAsync(TimeToLiveRequest request, CancellationToken cancellationToken)
    {
        LeaseAnswer answer = await AskAsync(request.Id, renews: false, cancellationToken).ConfigureAwait(false);
        IReadOnlyList<ReadOnlyMemory<byte>> keys = [];
        if (request.Keys)
        {
            // The keys are in this node's store, once it is as new as the leader's answer: they need not travel.
            await _node.ConfirmReadAsync(ReadConsistency.Linearizable, _options.Timeout, cancellationToken).ConfigureAwait(false);
            keys = _node.Read(read => LeaseReader.Keys(read, request.Id, request.Share));
        }

        return new TimeToLiveResult(Here(), request.Id, answer.Remaining, TimeSpan.FromSeconds(answer.TimeToLive), keys);
    }

    /// <summary>All leases.</summary>
    public async Task<LeasesResult> ListAsync(CancellationToken cancellationToken)
    {
        await _node.ConfirmReadAsync(ReadConsistency.Linearizable, _options.Timeout, cancellationToken).ConfigureAwait(false);
        return _node.Read(read => new LeasesResult(_node.Header(KeyspaceReader.Revision(read)), [.. LeaseReader.All(read).Select(l => l.Id)]));
    }

    private static long RandomId()
    {
        // Positive, as etcd's are; 0 means none.
        long id = BinaryPrimitives.ReadInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(long))) & long.MaxValue;
        return id == 0 ? 1 : id;
    }

    private ResponseHeader Here() => _node.Header(_node.Files.Keyspace.Revision);

    private async Task<LeaseAnswer> AskAsync(long id, bool renews, CancellationToken cancellationToken)
    {
        NodeIncarnation incarnation = _node.Incarnation;
        NodeActors actors = await incarnation.ActorsAsync(_options.Timeout, cancellationToken).ConfigureAwait(false);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, incarnation.Ended, incarnation.FoundCorrupt);
        LeaseReply reply;
        try
        {
            reply = await actors.Parts.Leases.Ask<LeaseReply>(new AskLease(id, renews, _options.Timeout), _options.Timeout + AnswerSlack, either.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw incarnation.IsOver();
        }
        catch (AskTimeoutException e)
        {
            throw new RequestTimeoutException($"The node did not answer in time: {e.Message}");
        }

        return reply.Failure is not null ? throw (reply.Failure is NodeStoppedException ? incarnation.IsOver(reply.Failure) : reply.Failure) : reply.Answer.Outcome == LeaseOutcome.Found ? reply.Answer : throw CommandRefusals.LeaseNotFound(id);
    }
}
