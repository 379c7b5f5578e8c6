using System.Runtime.CompilerServices;
using HarmonyDB.Client;

namespace HarmonyDB.Server.Tests;

/// <summary>A database in memory, alone in its cluster, that can be made to fail or to hang.</summary>
internal sealed class FakeDatabase : IHarmonyDb
{
    private readonly object _gate = new();
    private readonly SortedDictionary<byte[], KeyValue> _keys = new(
        Comparer<byte[]>.Create((x, y) => x.AsSpan().SequenceCompareTo(y)));
    private long _revision = 1;
    private int _requests;
    private int _polls;

    /// <summary>What each request but status ends with.</summary>
    public Exception? Failure { get; set; }

    /// <summary>What each request but status waits for.</summary>
    public Func<CancellationToken, Task> Wait { get; set; } = _ => Task.CompletedTask;

    public ulong Leader { get; set; } = 7;

    /// <summary>What asking for the status ends with.</summary>
    public Exception? StatusFailure { get; set; }

    /// <summary>What asking for the hash ends with.</summary>
    public Exception? HashFailure { get; set; }

    public bool IsDiskFull { get; set; }

    public List<Alarm> Alarms { get; } = [];

    public RangeRequest? LastRange { get; private set; }

    public TxnRequest? LastTxn { get; private set; }

    /// <summary>What every transaction ends with.</summary>
    public Func<ResponseHeader, TxnResult> TxnAnswer { get; set; } = header => new TxnResult(header, true, []);

    public CompactRequest? LastCompact { get; private set; }

    /// <summary>Requests that arrived, status not counted.</summary>
    public int Requests => Volatile.Read(ref _requests);

    /// <summary>How often its status was asked for.</summary>
    public int Looks => Volatile.Read(ref _polls);

    public ulong MemberId { get; set; } = 7;

    private ResponseHeader Header => new(0xC1, MemberId, _revision, 3);

    public async Task<PutResult> PutAsync(PutRequest request, CancellationToken cancellationToken = default)
    {
        await EnterAsync(request.Key, cancellationToken);
        lock (_gate)
        {
            var key = request.Key.ToArray();
            _keys.TryGetValue(key, out var previous);
            _revision++;
            _keys[key] = new KeyValue(
                key, request.Value.ToArray(), previous?.CreateRevision ?? _revision, _revision,
                (previous?.Version ?? 0) + 1, request.Lease);
            return new PutResult(Header, request.PreviousKeyValue ? previous : null);
        }
    }

    public async Task<DeleteRangeResult> DeleteRangeAsync(
        DeleteRangeRequest request, CancellationToken cancellationToken = default)
    {
        await EnterAsync(request.Key, cancellationToken);
        lock (_gate)
        {
            var found = Find(request.Key, request.RangeEnd);
            foreach (var keyValue in found)
            {
                _keys.Remove(keyValue.Key.ToArray());
            }

            _revision += found.Count > 0 ? 1 : 0;
            return new DeleteRangeResult(Header, found.Count, request.PreviousKeyValues ? found : []);
        }
    }

    public async Task<RangeResult> RangeAsync(RangeRequest request, CancellationToken cancellationToken = default)
    {
        LastRange = request;
        await EnterAsync(request.Key, cancellationToken);
        lock (_gate)
        {
            var found = Find(request.Key, request.RangeEnd);
            var taken = request.CountOnly ? [] : request.Limit > 0 ? found.Take((int)request.Limit).ToList() : found;
            return new RangeResult(
                Header,
                request.KeysOnly ? [.. taken.Select(keyValue => keyValue with { Value = default })] : taken,
                !request.CountOnly && taken.Count < found.Count,
                found.Count);
        }
    }

    public async ValueTask<TResult> ReadAsync<TState, TResult>(
        ReadOnlyMemory<byte> key,
        TState state,
        KeyReader<TState, TResult> read,
        ReadConsistency consistency = default,
        CancellationToken cancellationToken = default)
    {
        var found = await RangeAsync(
            new RangeRequest(key) { Serializable = consistency == ReadConsistency.Serializable }, cancellationToken);
        return read(new KeyEntry(found.KeyValues.FirstOrDefault(), found.Header.Revision), state);
    }

    public ValueTask<long> ReadRangeAsync<TState>(
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> rangeEnd,
        TState state,
        KeyReader<TState, bool> read,
        ReadConsistency consistency = default,
        CancellationToken cancellationToken = default) => throw new NodeStoppedException("no scans here");

    public IAsyncEnumerable<ScanPage> ScanPagesAsync(
        ScanRequest request, CancellationToken cancellationToken = default) =>
        throw new NodeStoppedException("no scans here");

    public IHarmonyDb WithTimeout(TimeSpan timeout) => this;

    public async Task<TxnResult> TxnAsync(TxnRequest request, CancellationToken cancellationToken = default)
    {
        LastTxn = request;
        await EnterAsync(new byte[1], cancellationToken);
        return TxnAnswer(Header);
    }

    public Task<CompactResult> CompactAsync(CompactRequest request, CancellationToken cancellationToken = default)
    {
        LastCompact = request;
        return Failure is null ? Task.FromResult(new CompactResult(Header)) : throw Failure;
    }

    /// <summary>The leases there are, and what they were granted.</summary>
    public SortedDictionary<long, TimeSpan> Granted { get; } = [];

    public Task<LeaseResult> GrantLeaseAsync(GrantLeaseRequest request, CancellationToken cancellationToken = default)
    {
        var id = request.Id == 0 ? 77 : request.Id;
        return Granted.TryAdd(id, request.TimeToLive)
            ? Task.FromResult(new LeaseResult(Header, id, request.TimeToLive))
            : throw new LeaseException(LeaseRefusal.AlreadyExists, "It is there.");
    }

    public Task<RevokeLeaseResult> RevokeLeaseAsync(long id, CancellationToken cancellationToken = default) =>
        Granted.Remove(id) ? Task.FromResult(new RevokeLeaseResult(Header, 0)) : throw NoLease();

    public Task<LeaseResult> KeepAliveAsync(long id, CancellationToken cancellationToken = default) =>
        Failure is not null ? throw Failure
        : Granted.TryGetValue(id, out var granted) ? Task.FromResult(new LeaseResult(Header, id, granted))
        : throw NoLease();

    public Task<TimeToLiveResult> TimeToLiveAsync(
        TimeToLiveRequest request, CancellationToken cancellationToken = default) =>
        Granted.TryGetValue(request.Id, out var granted)
            ? Task.FromResult(new TimeToLiveResult(
                Header, request.Id, granted - TimeSpan.FromSeconds(1.5), granted,
                request.Keys ? [.. _keys.Values.Where(k => k.Lease == request.Id).Select(k => k.Key)] : []))
            : throw NoLease();

    public Task<LeasesResult> LeasesAsync(CancellationToken cancellationToken = default) =>
        Task.FromResult(new LeasesResult(Header, [.. Granted.Keys]));

    private static LeaseException NoLease() => new(LeaseRefusal.NotFound, "It is not there.");

    public Task<NodeStatus> StatusAsync(CancellationToken cancellationToken = default)
    {
        Interlocked.Increment(ref _polls);
        return StatusFailure is not null ? throw StatusFailure : Task.FromResult(new NodeStatus
        {
            Header = Header,
            Name = "n1",
            Role = "Leader",
            Leader = Leader,
            RaftIndex = 12,
            CommitIndex = 11,
            AppliedIndex = 10,
            IsDiskFull = IsDiskFull,
            Alarms = Alarms,
            StoreBytes = 8192,
            StoreBytesInUse = 4096,
            Members =
            [
                new Member(7, "n1", "127.0.0.1:4053", ["http://127.0.0.1:2379"], false),
                new Member(8, "n2", "127.0.0.1:4054", ["http://127.0.0.1:2380"], true),
            ],
        });
    }

    public Task<AlarmsResult> AlarmsAsync(CancellationToken cancellationToken = default) =>
        Task.FromResult(new AlarmsResult(Header, [.. Alarms]));

    public Task<AlarmsResult> RaiseAlarmAsync(Alarm alarm, CancellationToken cancellationToken = default)
    {
        Alarms.Add(alarm);
        return Task.FromResult(new AlarmsResult(Header, [alarm]));
    }

    public Task<AlarmsResult> DisarmAsync(Alarm alarm, CancellationToken cancellationToken = default) =>
        Task.FromResult(new AlarmsResult(Header, Alarms.Remove(alarm) ? [alarm] : []));

    /// <summary>What a watch gives.</summary>
    public Func<WatchRequest, CancellationToken, IAsyncEnumerable<WatchResponse>> Watch { get; set; } = (_, _) =>
        throw new NodeStoppedException("no watches here");

    public IAsyncEnumerable<WatchResponse> WatchAsync(
        WatchRequest request, CancellationToken cancellationToken = default) => Watch(request, cancellationToken);

    /// <summary>What a snapshot gives.</summary>
    public List<SnapshotPart> Snapshot { get; } = [];

    public async IAsyncEnumerable<SnapshotPart> SnapshotAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        foreach (var part in Snapshot)
        {
            await Wait(cancellationToken);
            yield return part;
        }
    }

    public Task<StateHashResult> HashAsync(CancellationToken cancellationToken = default) =>
        HashFailure is not null ? throw HashFailure : Task.FromResult(new StateHashResult(Header, 0x1_0000_0003, 10));

    /// <summary>What hashing the keyspace and making the file shorter wait for.</summary>
    public Task Maintenance { get; set; } = Task.CompletedTask;

    public async Task<KeyspaceHashResult> HashKeyspaceAsync(
        long revision, CancellationToken cancellationToken = default)
    {
        await Maintenance.WaitAsync(cancellationToken);
        return Failure is null
            ? new KeyspaceHashResult(Header, 0x1_0000_0005, revision == 0 ? _revision : revision, 1)
            : throw Failure;
    }

    public Task<int> FinalizeUpgradeAsync(CancellationToken cancellationToken = default) =>
        throw new NotSupportedException("The fake has no cluster version.");

    public IEventStreams Streams(string journal = "") => throw new NotSupportedException("The fake has only keys.");

    public async Task<DefragmentResult> DefragmentAsync(CancellationToken cancellationToken = default)
    {
        await Maintenance.WaitAsync(cancellationToken);
        return Failure is null ? new DefragmentResult(Header, 12, 4096) : throw Failure;
    }

    /// <summary>Changes of members that arrived, as text.</summary>
    public List<string> Changes { get; } = [];

    public Task<MemberChangeResult> AddMemberAsync(
        AddMemberRequest request, CancellationToken cancellationToken = default) => ChangeAsync($"{request}", 8);

    public Task<MemberChangeResult> PromoteMemberAsync(ulong memberId, CancellationToken cancellationToken = default) =>
        ChangeAsync($"promote {memberId}", memberId);

    public Task<MemberChangeResult> ReplaceMemberAsync(
        ulong memberId, ulong successorId, CancellationToken cancellationToken = default) =>
        ChangeAsync($"replace {memberId} by {successorId}", successorId);

    public Task<MemberChangeResult> RemoveMemberAsync(ulong memberId, CancellationToken cancellationToken = default) =>
        ChangeAsync($"remove {memberId}", memberId);

    public Task<MemberChangeResult> UpdateMemberAsync(
        ulong memberId, string raftAddress, CancellationToken cancellationToken = default) =>
        ChangeAsync($"update {memberId} {raftAddress}", memberId);

    public Task MoveLeaderAsync(ulong memberId, CancellationToken cancellationToken = default) =>
        ChangeAsync($"move {memberId}", memberId);

    private async Task<MemberChangeResult> ChangeAsync(string change, ulong memberId)
    {
        Changes.Add(change);
        return Failure is null
            ? new MemberChangeResult(Header, memberId, (await StatusAsync()).Members)
            : throw Failure;
    }

    private async Task EnterAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken)
    {
        Interlocked.Increment(ref _requests);
        await Wait(cancellationToken);
        if (Failure is not null)
        {
            throw Failure;
        }

        if (key.IsEmpty)
        {
            throw new InvalidRequestException(InvalidRequestReason.EmptyKey, "The key is empty.");
        }
    }

    private List<KeyValue> Find(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> rangeEnd)
    {
        var toTheLast = rangeEnd.Length == 1 && rangeEnd.Span[0] == 0;
        return [.. _keys.Values.Where(keyValue => rangeEnd.IsEmpty
            ? keyValue.Key.Span.SequenceEqual(key.Span)
            : keyValue.Key.Span.SequenceCompareTo(key.Span) >= 0
                && (toTheLast || keyValue.Key.Span.SequenceCompareTo(rangeEnd.Span) < 0))];
    }
}
