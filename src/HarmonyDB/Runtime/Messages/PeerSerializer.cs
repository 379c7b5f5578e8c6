using Akka.Actor;
using Akka.Serialization;
using Google.Protobuf;
using HarmonyDB.Raft;

namespace HarmonyDB.Messages;

/// <summary>
/// Serializes peer messages as protobuf with short manifests. The set is closed: no type name is ever read from the
/// wire, and a malformed or unknown message throws in the transport, which drops only that message (A11, A14).
/// </summary>
internal sealed class PeerSerializer : SerializerWithStringManifest
{
    private const string FrameManifest = "raft1";
    private const string HelloManifest = "greet1";
    private const string HelloResponseManifest = "greet-answer1";
    private const string ForwardedManifest = "forward1";
    private const string ForwardedResponseManifest = "forward-answer1";
    private const string SnapshotChunkManifest = "snapshot1";
    private const string SnapshotAckManifest = "snapshot-answer1";
    private const string ForwardedChangeManifest = "change1";
    private const string ForwardedChangeResponseManifest = "change-answer1";
    private const string LeaseQuestionsManifest = "lease1";
    private const string LeaseResponsesManifest = "lease-answer1";
    private const string ClientFramesManifest = "calls1";
    private const string MemberFramesManifest = "responses1";

    private static long _sentMessages;

    /// <summary>Messages that this process has serialized. The benchmark <c>cost</c> reads it by name.</summary>
    internal static long SentMessages => Volatile.Read(ref _sentMessages);

    /// <summary>All peer message types.</summary>
    internal static IReadOnlyList<Type> Types { get; } =
    [
        typeof(CoreMessage), typeof(ForwardedBatch), typeof(ForwardedBatchResponse),
        typeof(ForwardedChange), typeof(ForwardedChangeResponse), typeof(LeaseQuestions), typeof(LeaseResponses),
        typeof(ClientFrames), typeof(MemberFrames),
    ];

    /// <summary>Creates the serializer of a system.</summary>
    public PeerSerializer(ExtendedActorSystem system)
        : base(system)
    {
    }

    /// <summary>Number of this serializer on the wire.</summary>
    public override int Identifier => 4053;

    /// <inheritdoc/>
    public override string Manifest(object o) => CoreMessage.Open(o) switch
    {
        PeerFrame => FrameManifest,
        Hello => HelloManifest,
        HelloResponse => HelloResponseManifest,
        ForwardedBatch => ForwardedManifest,
        ForwardedBatchResponse => ForwardedResponseManifest,
        SnapshotChunk => SnapshotChunkManifest,
        SnapshotAck => SnapshotAckManifest,
        ForwardedChange => ForwardedChangeManifest,
        ForwardedChangeResponse => ForwardedChangeResponseManifest,
        LeaseQuestions => LeaseQuestionsManifest,
        LeaseResponses => LeaseResponsesManifest,
        ClientFrames => ClientFramesManifest,
        MemberFrames => MemberFramesManifest,
        _ => throw new ArgumentException($"{o.GetType().Name} is not a peer message.", nameof(o)),
    };

    /// <inheritdoc/>
    public override byte[] ToBinary(object obj)
    {
        obj = CoreMessage.Open(obj);
        byte[] bytes = Encode(obj);
        Interlocked.Increment(ref _sentMessages);
        PeerTraffic.Sent.Add((obj as PeerFrame)?.Message.To ?? MemberId.None, bytes.Length);
        return bytes;
    }

    /// <inheritdoc/>
    /// <exception cref="MalformedMessageException">
    /// Its kind is unknown, or it cannot be decoded or is invalid.
    /// </exception>
    public override object FromBinary(byte[] bytes, string manifest)
    {
        object message = Decode(bytes, manifest);
        PeerTraffic.Received.Add((message as PeerFrame)?.Message.From ?? MemberId.None, bytes.Length);
        return message is IActorPeerMessage ? message : new CoreMessage(message);
    }

    private static byte[] Encode(object obj) => WireWriter.ToBytes(obj switch
    {
        PeerFrame frame => (IMessage)RaftMessageCodec.ToWire(frame),
        Hello hello => ToWire(hello),
        HelloResponse answer => ToWire(answer),
        ForwardedBatch batch => ToWire(batch),
        ForwardedBatchResponse answer => ToWire(answer),
        SnapshotChunk chunk => SnapshotCodec.ToWire(chunk),
        SnapshotAck answer => SnapshotCodec.ToWire(answer),
        ForwardedChange change => MemberChangeCodec.ToWire(change),
        ForwardedChangeResponse answer => MemberChangeCodec.ToWire(answer),
        LeaseQuestions questions => LeaseCodec.ToWire(questions),
        LeaseResponses answers => LeaseCodec.ToWire(answers),
        ClientFrames or MemberFrames => (IMessage)obj,
        _ => throw new ArgumentException($"{obj.GetType().Name} is not a peer message.", nameof(obj)),
    });

    private static object Decode(byte[] bytes, string manifest) => manifest switch
    {
        FrameManifest => RaftMessageCodec.FromWire(
            BulkFields.EntryPayloads.Parse(bytes, static b => WireParser.Parse(PeerFrameMessage.Parser, b))),
        HelloManifest => FromWire(WireParser.Parse(HelloMessage.Parser, bytes)),
        HelloResponseManifest => FromWire(WireParser.Parse(HelloResponseMessage.Parser, bytes)),
        ForwardedManifest => FromWire(
            BulkFields.ForwardedPayload.Parse(bytes, static b => WireParser.Parse(ForwardedBatchMessage.Parser, b))),
        ForwardedResponseManifest => FromWire(WireParser.Parse(ForwardedBatchAnswerMessage.Parser, bytes)),
        SnapshotChunkManifest => SnapshotCodec.FromWire(WireParser.Parse(SnapshotChunkMessage.Parser, bytes)),
        SnapshotAckManifest => SnapshotCodec.FromWire(WireParser.Parse(SnapshotAnswerMessage.Parser, bytes)),
        ForwardedChangeManifest => MemberChangeCodec.FromWire(WireParser.Parse(ForwardedChangeMessage.Parser, bytes)),
        ForwardedChangeResponseManifest =>
            MemberChangeCodec.FromWire(WireParser.Parse(ForwardedChangeAnswerMessage.Parser, bytes)),
        LeaseQuestionsManifest => LeaseCodec.FromWire(WireParser.Parse(LeaseQuestionsMessage.Parser, bytes)),
        LeaseResponsesManifest => LeaseCodec.FromWire(WireParser.Parse(LeaseAnswersMessage.Parser, bytes)),
        ClientFramesManifest => WireParser.Parse(ClientFrames.Parser, bytes),
        MemberFramesManifest => WireParser.Parse(MemberFrames.Parser, bytes),
        _ =>
            throw new MalformedMessageException(
                $"A peer sent a message of an unknown kind \"{manifest}\"; it may be of a newer version."),
    };

    private static HelloMessage ToWire(Hello hello) => new()
    {
        Name = hello.Sender.Name,
        RaftAddress = hello.Sender.RaftAddress,
        ClientUrls = { hello.Sender.ClientUrls },
        BirthId = ToWire(hello.Sender.BirthId),
        ClusterId = hello.Sender.ClusterId,
        MemberId = hello.Sender.MemberId,
        Listed = { hello.Listed },
        ReplacesClusterId = hello.Sender.Replaces.ClusterId,
        ReplacesMemberId = hello.Sender.Replaces.MemberId,
        SupportedVersion = ClusterVersion.ToWire(hello.Sender.SupportedVersion),
        HoldsVersion = hello.Sender.HoldsVersion,
        Report = hello.Report?.ToWire(),
        History = hello.History?.ToWire(),
    };

    private static Hello FromWire(HelloMessage wire) => new(
        new NodeIdentity(
            wire.Name, wire.RaftAddress, [.. wire.ClientUrls], BirthId(wire.BirthId), wire.ClusterId, wire.MemberId)
        {
            Replaces = (wire.ReplacesClusterId, wire.ReplacesMemberId),
            SupportedVersion = ClusterVersion.FromWire(wire.SupportedVersion),
            HoldsVersion = wire.HoldsVersion,
        },
        [.. wire.Listed])
    {
        Report = NodeReport.FromWire(wire.Report),
        History = HistoryReport.FromWire(wire.History),
    };

    private static HelloResponseMessage ToWire(HelloResponse answer) => new()
    {
        Name = answer.Sender.Name,
        RaftAddress = answer.Sender.RaftAddress,
        ClientUrls = { answer.Sender.ClientUrls },
        BirthId = ToWire(answer.Sender.BirthId),
        ClusterId = answer.Sender.ClusterId,
        MemberId = answer.Sender.MemberId,
        Configuration = answer.Configuration?.ToMessage(),
        Refusal = answer.Refusal,
        ConfigurationIndex = answer.ConfigurationIndex.Value,
        GreetedBirthId = ToWire(answer.GreetedBirthId),
        GreetedMemberId = answer.GreetedMemberId,
        LeaderAddress = answer.LeaderAddress,
        ReplacesClusterId = answer.Sender.Replaces.ClusterId,
        ReplacesMemberId = answer.Sender.Replaces.MemberId,
        SupportedVersion = ClusterVersion.ToWire(answer.Sender.SupportedVersion),
        HoldsVersion = answer.Sender.HoldsVersion,
        RequiredVersion = (uint)answer.RequiredVersion,
        History = answer.History?.ToWire(),
        Settings = answer.Settings is null ? null : ToWire(answer.Settings),
    };

    private static ElectionSettingsMessage ToWire(ElectionSettings settings) => new()
    {
        TimeoutMinimumMilliseconds = (uint)settings.TimeoutMinimum.TotalMilliseconds,
        TimeoutMaximumMilliseconds = (uint)settings.TimeoutMaximum.TotalMilliseconds,
        CheckQuorum = settings.CheckQuorum,
        LeaseReads = settings.LeaseReads,
    };

    private static HelloResponse FromWire(HelloResponseMessage wire) => new(
        new NodeIdentity(
            wire.Name, wire.RaftAddress, [.. wire.ClientUrls], BirthId(wire.BirthId), wire.ClusterId, wire.MemberId)
        {
            Replaces = (wire.ReplacesClusterId, wire.ReplacesMemberId),
            SupportedVersion = ClusterVersion.FromWire(wire.SupportedVersion),
            HoldsVersion = wire.HoldsVersion,
        },
        wire.Configuration is null ? null : ClusterConfiguration.From(wire.Configuration),
        wire.Refusal)
    {
        ConfigurationIndex = new LogIndex(wire.ConfigurationIndex),
        Settings = wire.Settings is null ? null : FromWire(wire.Settings),
        GreetedBirthId = wire.GreetedBirthId.IsEmpty ? default : BirthId(wire.GreetedBirthId),
        GreetedMemberId = wire.GreetedMemberId,
        LeaderAddress = wire.LeaderAddress,
        RequiredVersion = wire.RequiredVersion == 0 ? 0 : ClusterVersion.FromWire(wire.RequiredVersion),
        History = HistoryReport.FromWire(wire.History),
    };

    private static ElectionSettings FromWire(ElectionSettingsMessage wire) =>
        new(
            TimeSpan.FromMilliseconds(wire.TimeoutMinimumMilliseconds),
            TimeSpan.FromMilliseconds(wire.TimeoutMaximumMilliseconds), wire.CheckQuorum, wire.LeaseReads);

    private static ForwardedBatch FromWire(ForwardedBatchMessage wire) =>
        new(wire.ClusterId, wire.BatchId, wire.Payload.Memory)
        {
            After = wire.After,
            Ticket = wire.Follower == 0 ? null : new BatchTicket(new(wire.Follower), wire.Ticket),
        };

    internal static ForwardedBatchMessage ToWire(ForwardedBatch batch) => new()
    {
        ClusterId = batch.ClusterId,
        BatchId = batch.BatchId,
        Payload = UnsafeByteOperations.UnsafeWrap(batch.Payload),
        After = batch.After,
        Follower = batch.Ticket?.Follower.Value ?? 0,
        Ticket = batch.Ticket?.Number ?? 0,
    };

    internal static ForwardedBatchAnswerMessage ToWire(ForwardedBatchResponse answer) => new()
    {
        BatchId = answer.BatchId,
        Outcome = (ForwardedBatchAnswerMessage.Types.Outcome)answer.Outcome,
        Results = { answer.Results },
    };

    internal static ForwardedBatchResponse FromWire(ForwardedBatchAnswerMessage wire) => new(
        wire.BatchId,
        Enum.IsDefined(wire.Outcome) ? (BatchOutcome)wire.Outcome : BatchOutcome.Unknown,
        wire.Results);

    private static ByteString ToWire(Guid birthId) => ByteString.CopyFrom(birthId.ToByteArray(bigEndian: true));

    private static Guid BirthId(ByteString wire) => wire.Length == 16
        ? new Guid(wire.Span, bigEndian: true)
        : throw new MalformedMessageException($"A birth id has {wire.Length} bytes instead of 16.");
}
