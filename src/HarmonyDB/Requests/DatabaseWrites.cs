using System.Buffers.Binary;
using System.Security.Cryptography;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;

namespace HarmonyDB.Requests;

/// <summary>Turns the API's writes into commands, and their results back, on nodes with and without data.</summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class DatabaseWrites
{
    private readonly RequestGateway _gateway;
    private readonly NodeSettings _settings;
    private readonly RequestOptions _options;
    private readonly Func<long, ResponseHeader> _header;
    private readonly Func<CommandResult, PutResult> _toPutResult;

    /// <summary>Creates the write API over a gateway.</summary>
    /// <param name="gateway">Takes the commands.</param>
    /// <param name="settings">The node's settings.</param>
    /// <param name="options">How the commands are submitted.</param>
    /// <param name="header">The header of a response at a revision.</param>
    public DatabaseWrites(
        RequestGateway gateway, NodeSettings settings, RequestOptions options, Func<long, ResponseHeader> header)
    {
        _gateway = gateway;
        _settings = settings;
        _options = options;
        _header = header;
        _toPutResult = result =>
        {
            CommandRefusals.ThrowIfRefused(result, default);
            return new PutResult(
                header(result.Revision), result.Previous.Count == 0 ? null : result.Previous[0].ToKeyValue());
        };
    }

    /// <summary>Runs a transaction that only reads.</summary>
    public delegate Task<CommandResult> TxnReader(TxnCommand txn, ReadConsistency consistency);

    /// <inheritdoc cref="IHarmonyDb.PutAsync"/>
    public Task<PutResult> PutAsync(PutRequest request, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(request);
        return _gateway.CheckRoom((long)request.Key.Length + request.Value.Length) is { } rejection
            ? Task.FromException<PutResult>(rejection)
            : _gateway.WriteAsync(new Command { Put = request.ToCommand() }, _options, _toPutResult, cancellationToken);
    }

    /// <inheritdoc cref="IHarmonyDb.DeleteRangeAsync"/>
    public async Task<DeleteRangeResult> DeleteRangeAsync(
        DeleteRangeRequest request, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(request);
        CommandResult result =
            await WriteAsync(new Command { DeleteRange = request.ToCommand() }, cancellationToken)
                .ConfigureAwait(false);
        return new DeleteRangeResult(
            _header(result.Revision), result.Deleted, [.. result.Previous.Select(CommandConversions.ToKeyValue)]);
    }

    /// <summary>Commits a transaction, or gives it to <paramref name="read"/> if it writes nothing.</summary>
    public async Task<TxnResult> TxnAsync(TxnRequest request, TxnReader read, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(request);
        TxnCommand txn = Encode(request);
        var command = new Command { Txn = txn, WorkClass = (uint)request.Class };
        Task<CommandResult> run = TxnRules.Writes(txn)
            ? _gateway.WriteAsync(command, _options with { Ticket = request.Ticket }, cancellationToken)
            : CommandLimits.Problem(command, _settings.Limits) is { } problem ? throw problem
            : read(txn, ConsistencyOf(request));
        CommandResult result = await run.ConfigureAwait(false);
        CommandRefusals.ThrowIfRefused(result, TxnRules.RefusedRevision(txn, result.Refusal));
        return result.Txn.ToResult(_header(result.Revision));
    }

    /// <inheritdoc cref="IHarmonyDb.CompactAsync"/>
    public async Task<CompactResult> CompactAsync(CompactRequest request, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(request);
        var command = new Command { Compact = new CompactCommand { Revision = request.Revision } };
        CommandResult result = await WriteAsync(command, cancellationToken).ConfigureAwait(false);
        CommandRefusals.ThrowIfRefused(result, request.Revision);
        try
        {
            // One step for each command, so that other writes go in between.
            while (request.Physical && result.SweepUnfinished)
            {
                command = new Command { Compact = new CompactCommand { SweepOnly = true } };
                result = await WriteAsync(command, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (HarmonyException e)
        {
            throw new OutcomeUnknownException(
                $"Revision {request.Revision} is compacted; do not repeat the request. Not all of its space is free "
                    + "yet; later writes free the rest.",
                e);
        }

        return new CompactResult(_header(result.Revision));
    }

    /// <inheritdoc cref="IHarmonyDb.GrantLeaseAsync"/>
    public async Task<LeaseResult> GrantLeaseAsync(GrantLeaseRequest request, CancellationToken cancellationToken)
    {
        double seconds = Math.Ceiling(request.TimeToLive.TotalSeconds);
        if (seconds > KeyspaceLayout.LeaseSecondsMax)
        {
            throw new LeaseException(
                LeaseRefusal.TimeToLiveTooLong,
                $"A lease's TTL is at most {KeyspaceLayout.LeaseSecondsMax} s, not {seconds} s.");
        }

        // As in etcd: a holder must be able to renew it across an election.
        long minimum = (long)Math.Ceiling(1.5 * _settings.Raft.ElectionTimeoutMaximum.TotalSeconds);
        long timeToLive = Math.Max((long)seconds, minimum);
        while (true)
        {
            long id = request.Id != 0 ? request.Id : RandomLeaseId();
            try
            {
                var grant = new Command { LeaseGrant = new LeaseGrantCommand { Id = id, TimeToLive = timeToLive } };
                CommandResult result = await WriteAsync(grant, cancellationToken).ConfigureAwait(false);
                return new LeaseResult(_header(result.Revision), id, TimeSpan.FromSeconds(timeToLive));
            }
            catch (LeaseException e) when (request.Id == 0 && e.Reason == LeaseRefusal.AlreadyExists)
            {
                // The random id was taken; try another.
            }
        }
    }

    /// <inheritdoc cref="IHarmonyDb.RevokeLeaseAsync"/>
    public async Task<RevokeLeaseResult> RevokeLeaseAsync(long id, CancellationToken cancellationToken)
    {
        var revoke = new LeaseRevokeCommand { Id = id != 0 ? id : throw CommandRefusals.LeaseNotFound(id) };
        CommandResult result =
            await WriteAsync(new Command { LeaseRevoke = revoke }, cancellationToken).ConfigureAwait(false);
        return new RevokeLeaseResult(_header(result.Revision), result.Deleted);
    }

    /// <summary>Commits a command of the event streams.</summary>
    public Task<StreamResult> WriteAsync(StreamCommand command, Ticket? ticket, CancellationToken token) =>
        _gateway.WriteAsync(
            new Command { Stream = command }, _options with { Ticket = ticket }, static result => result.Stream, token);

    /// <summary>Adds keys to a commit, and commits it.</summary>
    public Task<StreamResult> CommitAsync(CommitCommand commit, TxnRequest keys, CancellationToken token)
    {
        commit.Txn = keys is { Compares: [], Success: [], Failure: [] } ? null
            : commit.IsShared ? keys.ToCommand()
            : Encode(keys);
        return _gateway.WriteAsync(
            new Command { Commit = commit, WorkClass = (uint)keys.Class },
            _options with { Ticket = keys.Ticket },
            static result =>
            {
                CommandRefusals.ThrowIfRefused(result, default);
                return result.Commit;
            },
            token);
    }

    /// <summary>Commits a mark of the archive.</summary>
    public Task<ArchiveRecord> MarkAsync(MarkCommand mark, CancellationToken cancellationToken) => _gateway.WriteAsync(
        new Command { Mark = mark }, _options with { UsesSession = false }, done => done.Archive, cancellationToken);

    // As in etcd, a transaction needs no quorum only if none of its reads does.
    private static ReadConsistency ConsistencyOf(TxnRequest request)
    {
        ReadConsistency[] all =
        [
            .. request.Success.Concat(request.Failure)
                .Select(operation => (operation as RangeRequest)?.Consistency ?? ReadConsistency.Linearizable),
        ];
        if (all.Length == 0 || all.Contains(ReadConsistency.Linearizable))
        {
            return ReadConsistency.Linearizable;
        }

        if (all.Contains(ReadConsistency.Lease))
        {
            return ReadConsistency.Lease;
        }

        if (all.Contains(ReadConsistency.Local))
        {
            return ReadConsistency.Local;
        }

        return ReadConsistency.Serializable;
    }

    // Positive, as etcd's are; 0 means none.
    private static long RandomLeaseId() =>
        Math.Max(
            1, BinaryPrimitives.ReadInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(long))) & long.MaxValue);

    private TxnCommand Encode(TxnRequest request)
    {
        LimitSettings limits = _settings.Limits;
        return TxnEncoder.TryEncode(
                request, limits.KeyBytesMaximum, limits.TxnOperationsMaximum, limits.RequestBytesMaximum)
            ?? request.ToCommand();
    }

    private Task<CommandResult> WriteAsync(Command command, CancellationToken cancellationToken) =>
        _gateway.WriteAsync(command, _options, cancellationToken);
}
