using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using static HarmonyDB.Messages.StreamResult.Types;

namespace HarmonyDB.Streams;

/// <summary>Converts commits, guards and rules to the log's messages, and back.</summary>
internal static class CommitEncoding
{
    /// <summary>The command of a commit, without its keys.</summary>
    /// <exception cref="InvalidRequestException">A name or an append is invalid.</exception>
    public static CommitCommand ToCommand(JournalCommit commit, ByteString journal) => new()
    {
        Journal = journal,
        Guards = { commit.Guards.Select(ToWire) },
        Appends = { commit.Appends.Select(append => ToWire(append, journal)) },
        Rules = { commit.Rules.Select(ToEntry) },
        Steps = { commit.Steps },
        FirstPosition = commit.FirstPosition,
        RuleChange = commit.RuleUpdate is not { } update ? null : new RuleChange
        {
            Expected = update.Expected is null ? null : ToEntry(update.Expected),
            Next = update.Next is null ? null : ToEntry(update.Next),
            NeedsNoStreams = update.NeedsNoStreams,
        },
    };

    /// <summary>The result of a commit whose outcome is no error.</summary>
    public static JournalCommitResult ResultOf(StreamResult result)
    {
        CommitOutcome outcome = result.Outcome switch
        {
            Outcome.Done => CommitOutcome.Done,
            Outcome.Conflict => CommitOutcome.Conflict,
            _ => CommitOutcome.GuardFailed,
        };
        return new JournalCommitResult(outcome, result.Position, result.Highest);
    }

    /// <summary>The numbers of an append, without its events.</summary>
    public static SequenceRange RangeOf(AppendRequest request) => new()
    {
        First = request.FirstSequenceNumber ?? (request.Events is [var first, ..] ? first.SequenceNumber : 0),
        Last = request.LastSequenceNumber ?? (request.Events is [.., var last] ? last.SequenceNumber : 0),
    };

    public static ExpectedVersion? ToWire(StreamVersion? version) => version switch
    {
        { Position: { } position } known => new() { Highest = known.HighestSequenceNumber, Position = position },
        { } known => new() { Highest = known.HighestSequenceNumber },
        null => null,
    };

    public static JournalGuard ToGuard(EventGuard guard) => new(
        guard.Name.ToStringUtf8(), guard.IsTag, guard.Position, guard.Highest, guard.DeletedThrough, guard.LastRepair)
    {
        Deletions = guard.HasDeletions ? guard.Deletions : null,
    };

    public static JournalPoint? ToPoint(ReadPoint? point) =>
        point is null ? null : new(point.ClusterId, point.Revision, point.Position, point.Deletions, point.LastRepair);

    public static ReadPoint? ToWire(JournalPoint? point) => point is null ? null : new()
    {
        ClusterId = point.ClusterId,
        Revision = point.Revision,
        Position = point.Position,
        Deletions = point.Deletions,
        LastRepair = point.LastRepair,
    };

    public static JournalRuleStatus ToStatus(RuleEntry rule) =>
        new(rule.Name, rule.Prefix, rule.Version, (JournalRuleState)rule.State, rule.Position);

    private static RuleEntry ToEntry(JournalRuleStatus rule) => new()
    {
        Name = rule.Name,
        Prefix = rule.StreamPrefix,
        Version = rule.MinVersion,
        State = (int)rule.State,
        Position = rule.Position,
    };

    private static EventGuard ToWire(JournalGuard guard)
    {
        var wire = new EventGuard
        {
            Name = guard is { IsTag: true, Name: "" } ? ByteString.Empty : StreamEncoding.Name(guard.Name),
            IsTag = guard.IsTag,
            Position = guard.Position,
            Highest = guard.Highest,
            DeletedThrough = guard.DeletedThrough,
            LastRepair = guard.LastRepair,
        };
        if (guard.Deletions is { } deletions)
        {
            wire.Deletions = deletions;
            wire.FirstEvents.Add(guard.FirstEvents);
        }

        return wire;
    }

    private static StreamCommand ToWire(AppendRequest request, ByteString journal)
    {
        SequenceRange range = RangeOf(request);
        return new StreamCommand
        {
            Journal = journal,
            Stream = StreamEncoding.Name(request.Stream),
            Append = range,
            IsRelative = request.IsRelative,
            Expected = ToWire(request.ExpectedVersion),
            Data = UnsafeByteOperations.UnsafeWrap(StreamEncoding.Encode(request.Events, range)),
        };
    }
}
