using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Text;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Rpc;
using HarmonyDB.Server.Services;
using Etcd = HarmonyDB.Server.Etcd;

namespace HarmonyDB.Cli.Tests;

/// <summary>A cluster in memory that responds to the real client's gRPC calls, and fails on demand.</summary>
internal sealed class FakeCluster : HttpMessageHandler
{
    private readonly Lock _lock = new();
    private readonly SortedDictionary<byte[], KeyValue> _keys =
        new(Comparer<byte[]>.Create((left, right) => left.AsSpan().SequenceCompareTo(right)));

    private long _revision = 1;

    /// <summary>The status with which a call fails, by its number from 1; null lets it through.</summary>
    public Func<int, GrpcStatus?> FailAttempt { get; set; } = _ => null;

    /// <summary>Null for a node that refuses connections.</summary>
    public Etcd.StatusResponse? Status { get; set; } = new()
    {
        Header = new ResponseHeader(1, 0xa1, 9, 3).ToWire(),
        Leader = 0xa1,
        RaftTerm = 3,
        RaftIndex = 12,
        RaftAppliedIndex = 11,
        DbSize = 65536,
        DbSizeInUse = 4096,
        Version = "3.5.0",
    };

    public List<Member> Members { get; } =
        [new Member(0xa1, "n1", "127.0.0.1:4053", ["http://127.0.0.1:2379"], IsLearner: false)];

    public int Attempts { get; private set; }

    public int Count => _keys.Count;

    public List<RangeRequest> RangeRequests { get; } = [];

    public List<Etcd.WatchCreateRequest> WatchRequests { get; } = [];

    /// <summary>What a watch reports. Then it is canceled as compacted, unless <see cref="WatchLasts"/>.</summary>
    public List<WatchResponse> Watched { get; } = [];

    public bool WatchLasts { get; set; }

    public List<TxnRequest> TxnRequests { get; } = [];

    public Func<ResponseHeader, TxnResult> TxnAnswer { get; set; } = header => new TxnResult(header, true, []);

    public List<CompactRequest> CompactRequests { get; } = [];

    public SortedDictionary<long, TimeSpan> Leases { get; } = [];

    /// <summary>The parts of a snapshot.</summary>
    public List<byte[]> Snapshot { get; } = [];

    /// <summary>Whether a member that is added has caught up at once.</summary>
    public bool PromotesAtOnce { get; set; } = true;

    public List<ulong> Moves { get; } = [];

    /// <summary>Pairs of a member that left and the learner that got its vote.</summary>
    public List<(ulong Id, ulong Successor)> Replacements { get; } = [];

    private ResponseHeader Header => new(1, 0xa1, _revision, 3);

    private IEnumerable<Etcd.Member> WireMembers => Members.Select(member => member.ToWire("tcp"));

    /// <summary>A client without a session, like those of the commands.</summary>
    public HarmonyDbClient Connect() =>
        new(new EtcdClient(new() { RequestTimeout = TimeSpan.FromMinutes(1), UseSession = false }, this));

    public string? ValueOf(string key) =>
        _keys.TryGetValue(Encoding.UTF8.GetBytes(key), out var pair) ? Encoding.UTF8.GetString(pair.Value.Span) : null;

    public FakeCluster With(string key, byte[] value)
    {
        Put(new PutRequest(Encoding.UTF8.GetBytes(key), value));
        return this;
    }

    public FakeCluster With(byte[] key, byte[] value)
    {
        Put(new PutRequest(key, value));
        return this;
    }

    /// <summary>All keys and values as <c>key=value|key=value</c>, with one character for each byte.</summary>
    public string Content() => string.Join(
        '|',
        _keys.Values.Select(pair => Encoding.Latin1.GetString([.. pair.Key.Span, (byte)'=', .. pair.Value.Span])));

    public FakeCluster With(string key, string value) => With(key, Encoding.UTF8.GetBytes(value));

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        _ = Status ?? throw new HttpRequestException("connection refused");
        var path = request.RequestUri!.AbsolutePath;
        var message = await ReadAsync(request.Content!, cancellationToken);
        var (body, status) = (new Pipe(new PipeOptions(pauseWriterThreshold: 0)), GrpcStatus.Ok);
        try
        {
            lock (_lock)
            {
                var responses = FailAttempt(++Attempts) is { } failure
                    ? throw new GrpcStatusException(failure)
                    : Respond(path, message);
                Array.ForEach(responses, response => GrpcFrame.Write(body.Writer, response));
            }
        }
        catch (GrpcStatusException exception)
        {
            status = exception.Status;
        }

        await body.Writer.FlushAsync(cancellationToken);
        if (!WatchLasts)
        {
            await body.Writer.CompleteAsync();
        }

        return new HttpResponseMessage
        {
            Version = HttpVersion.Version20,
            Content = new StreamContent(body.Reader.AsStream()) { Headers = { ContentType = new("application/grpc") } },
            TrailingHeaders = { { "grpc-status", $"{(int)status.Code}" }, { "grpc-message", status.Message } },
        };
    }

    private static async Task<byte[]> ReadAsync(HttpContent content, CancellationToken cancellationToken)
    {
        var pipe = new Pipe();
        _ = content.CopyToAsync(pipe.Writer.AsStream(), cancellationToken);
        while (true)
        {
            var arrived = (await pipe.Reader.ReadAsync(cancellationToken)).Buffer;
            if (GrpcFrame.TryRead(arrived, int.MaxValue, out var message))
            {
                return message.ToArray();
            }

            pipe.Reader.AdvanceTo(arrived.Start, arrived.End);
        }
    }

    private IMessage[] Respond(string path, byte[] request) => path switch
    {
        EtcdMethods.Put => [Put(Etcd.PutRequest.Parser.ParseFrom(request).ToRequest()).ToWire()],
        EtcdMethods.DeleteRange => [Delete(Etcd.DeleteRangeRequest.Parser.ParseFrom(request).ToRequest()).ToWire()],
        EtcdMethods.Range => [Range(Etcd.RangeRequest.Parser.ParseFrom(request).ToRequest()).ToWire()],
        EtcdMethods.Txn => [Txn(Etcd.TxnRequest.Parser.ParseFrom(request).ToRequest()).ToWire()],
        EtcdMethods.Compact => [Compact(Etcd.CompactionRequest.Parser.ParseFrom(request))],
        EtcdMethods.Watch => [.. Watch(Etcd.WatchRequest.Parser.ParseFrom(request).CreateRequest)],
        EtcdMethods.LeaseGrant => [Grant(Etcd.LeaseGrantRequest.Parser.ParseFrom(request).TTL)],
        EtcdMethods.LeaseRevoke => Leases.Remove(Etcd.LeaseRevokeRequest.Parser.ParseFrom(request).ID)
            ? [new Etcd.LeaseRevokeResponse { Header = Header.ToWire() }]
            : throw new GrpcStatusException(EtcdErrors.ToStatus(LeaseRefusal.NotFound)),
        EtcdMethods.LeaseKeepAlive => [KeepAlive(Etcd.LeaseKeepAliveRequest.Parser.ParseFrom(request).ID)],
        EtcdMethods.LeaseTimeToLive => [TimeToLive(Etcd.LeaseTimeToLiveRequest.Parser.ParseFrom(request))],
        EtcdMethods.LeaseLeases => [ListLeases()],
        EtcdMethods.Snapshot =>
            [.. Snapshot.Select(part => new Etcd.SnapshotResponse { Blob = ByteString.CopyFrom(part) })],
        EtcdMethods.Status => [Status!],
        EtcdMethods.MemberList => [new Etcd.MemberListResponse { Members = { WireMembers } }],
        EtcdMethods.MemberAdd => [Add(Etcd.MemberAddRequest.Parser.ParseFrom(request))],
        EtcdMethods.MemberPromote => [Promote(Etcd.MemberPromoteRequest.Parser.ParseFrom(request))],
        EtcdMethods.MemberRemove => [Remove(Etcd.MemberRemoveRequest.Parser.ParseFrom(request).ID)],
        EtcdMethods.MemberUpdate => [Update(Etcd.MemberUpdateRequest.Parser.ParseFrom(request))],
        EtcdMethods.MoveLeader => [Move(Etcd.MoveLeaderRequest.Parser.ParseFrom(request).TargetID)],
        _ => throw new GrpcStatusException(GrpcStatusCode.Unimplemented, path),
    };

    private PutResult Put(PutRequest request)
    {
        var key = request.Key.ToArray();
        _revision++;
        _keys[key] = _keys.TryGetValue(key, out var old)
            ? old with { Value = request.Value, ModRevision = _revision, Version = old.Version + 1 }
            : new KeyValue(key, request.Value, _revision, _revision, 1, 0);
        return new PutResult(Header, null);
    }

    private DeleteRangeResult Delete(DeleteRangeRequest request)
    {
        var found = Find(request.Key.ToArray(), request.RangeEnd.ToArray());
        found.ForEach(pair => _keys.Remove(pair.Key.ToArray()));
        _revision += found.Count > 0 ? 1 : 0;
        return new DeleteRangeResult(Header, found.Count, []);
    }

    private RangeResult Range(RangeRequest request)
    {
        RangeRequests.Add(request);
        var found = Find(request.Key.ToArray(), request.RangeEnd.ToArray());
        var limited = request.Limit == 0 ? found : found.Take((int)request.Limit).ToList();
        List<KeyValue> shown = request.CountOnly ? []
            : request.KeysOnly ? limited.ConvertAll(pair => pair with { Value = default })
            : limited;
        return new RangeResult(Header, shown, limited.Count < found.Count, found.Count);
    }

    private TxnResult Txn(TxnRequest request)
    {
        TxnRequests.Add(request);
        return TxnAnswer(Header);
    }

    private Etcd.CompactionResponse Compact(Etcd.CompactionRequest request)
    {
        CompactRequests.Add(new CompactRequest(request.Revision) { Physical = request.Physical });
        return new() { Header = Header.ToWire() };
    }

    private IEnumerable<Etcd.WatchResponse> Watch(Etcd.WatchCreateRequest request)
    {
        WatchRequests.Add(request);
        foreach (var response in Watched)
        {
            var events = response.Events.Select(EtcdConversions.ToWire);
            yield return new() { Header = response.Header.ToWire(), Created = response.IsCreated, Events = { events } };
        }

        if (!WatchLasts)
        {
            yield return new() { Header = Watched[^1].Header.ToWire(), Canceled = true, CompactRevision = 40 };
        }
    }

    private Etcd.LeaseGrantResponse Grant(long seconds)
    {
        Leases.Add(0x77, TimeSpan.FromSeconds(seconds));
        return new() { Header = Header.ToWire(), ID = 0x77, TTL = seconds };
    }

    private Etcd.LeaseKeepAliveResponse KeepAlive(long id) =>
        new() { Header = Header.ToWire(), ID = id, TTL = (long)Leases.GetValueOrDefault(id).TotalSeconds };

    private Etcd.LeaseTimeToLiveResponse TimeToLive(Etcd.LeaseTimeToLiveRequest request)
    {
        var granted = (long)Leases.GetValueOrDefault(request.ID).TotalSeconds;
        ByteString[] keys = request.Keys ? [ByteString.CopyFromUtf8("a"), ByteString.CopyFromUtf8("b")] : [];
        return new()
        {
            Header = Header.ToWire(),
            ID = request.ID,
            TTL = granted - 1,
            GrantedTTL = granted,
            Keys = { keys },
        };
    }

    private Etcd.LeaseLeasesResponse ListLeases() =>
        new() { Header = Header.ToWire(), Leases = { Leases.Keys.Select(id => new Etcd.LeaseStatus { ID = id }) } };

    private Etcd.MemberAddResponse Add(Etcd.MemberAddRequest request)
    {
        var address = request.PeerURLs[0]["tcp://".Length..];
        Members.Add(new Member(Members.Max(m => m.Id) + 1, "", address, [], request.IsLearner || !PromotesAtOnce));
        return new() { Member = Members[^1].ToWire("tcp"), Members = { WireMembers } };
    }

    private Etcd.MemberPromoteResponse Promote(Etcd.MemberPromoteRequest request)
    {
        if (request.Replaces != 0)
        {
            Replacements.Add(PromotesAtOnce
                ? (request.Replaces, request.ID)
                : throw new GrpcStatusException(EtcdErrors.ToStatus(MembershipRefusal.NotCaughtUp)));
            Remove(request.Replaces);
        }

        var index = Members.FindIndex(m => m.Id == request.ID);
        Members[index] = Members[index] with { IsLearner = false };
        return new() { Members = { WireMembers } };
    }

    private Etcd.MemberUpdateResponse Update(Etcd.MemberUpdateRequest request)
    {
        int index = Members.FindIndex(m => m.Id == request.ID);
        Members[index] = Members[index] with { RaftAddress = request.PeerURLs[0]["tcp://".Length..] };
        return new() { Members = { WireMembers } };
    }

    private Etcd.MemberRemoveResponse Remove(ulong id)
    {
        Members.RemoveAll(m => m.Id == id);
        return new() { Members = { WireMembers } };
    }

    private Etcd.MoveLeaderResponse Move(ulong target)
    {
        Moves.Add(target);
        return new();
    }

    private List<KeyValue> Find(byte[] key, byte[] end) => [.. _keys.Where(pair =>
        end.Length == 0
            ? pair.Key.AsSpan().SequenceEqual(key)
            : pair.Key.AsSpan().SequenceCompareTo(key) >= 0
                && (end is [0] || pair.Key.AsSpan().SequenceCompareTo(end) < 0))
        .Select(pair => pair.Value)];
}
