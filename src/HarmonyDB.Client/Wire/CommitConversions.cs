using HarmonyDB.Client;
using HarmonyDB.Server.Journal;
using static HarmonyDB.Server.Client.JournalConversions;

namespace HarmonyDB.Server.Client;

/// <summary>Converts between commits, guards and rules and their messages, without copying events.</summary>
internal static class CommitConversions
{
    public static CommitRequest ToMessage(JournalCommit commit, string journal) => new()
    {
        Journal = journal,
        Keys = commit.Keys.ToWire(),
        Guards = { commit.Guards.Select(ToMessage) },
        Appends =
        {
            commit.Appends.Select(append => new CommitRequest.Types.Append
            {
                Stream = Checked(append.Stream),
                Action = JournalConversions.ToMessage(append),
                Relative = append.IsRelative,
            }),
        },
        Rules = { commit.Rules.Select(ToMessage) },
        Steps = { commit.Steps },
        FirstPosition = commit.FirstPosition,
        RuleChange = commit.RuleUpdate is not { } update ? null : new()
        {
            Expected = update.Expected is null ? null : ToMessage(update.Expected),
            Next = update.Next is null ? null : ToMessage(update.Next),
            NeedsNoStreams = update.NeedsNoStreams,
        },
    };

    /// <param name="request">The request.</param>
    /// <param name="keys">Its keys, converted.</param>
    public static JournalCommit ToCommit(CommitRequest request, TxnRequest keys) => new(keys)
    {
        Guards = [.. request.Guards.Select(ToGuard)],
        Appends =
        [
            .. request.Appends.Select(
                append => ToRequest(append.Stream, append.Action ?? new()) with { IsRelative = append.Relative }),
        ],
        Rules = [.. request.Rules.Select(ToStatus)],
        Steps = request.Steps,
        FirstPosition = request.FirstPosition,
        RuleUpdate = request.RuleChange is not { } change ? null : new(
            change.Expected is null ? null : ToStatus(change.Expected),
            change.Next is null ? null : ToStatus(change.Next),
            change.NeedsNoStreams),
    };

    public static Guard ToMessage(JournalGuard guard)
    {
        var message = new Guard
        {
            Name = Checked(guard.Name),
            IsTag = guard.IsTag,
            Position = guard.Position,
            HighestSequenceNumber = guard.Highest,
            DeletedThrough = guard.DeletedThrough,
            LastRepair = guard.LastRepair,
            FirstEvents = { guard.FirstEvents },
        };
        if (guard.Deletions is { } deletions)
        {
            message.Deletions = deletions;
        }

        return message;
    }

    public static JournalGuard ToGuard(Guard guard) => new(
        guard.Name, guard.IsTag, guard.Position, guard.HighestSequenceNumber, guard.DeletedThrough, guard.LastRepair)
    {
        Deletions = guard.HasDeletions ? guard.Deletions : null,
        FirstEvents = guard.FirstEvents,
    };

    public static Point? ToMessage(JournalPoint? point) => point is null ? null : new()
    {
        ClusterId = point.ClusterId,
        Revision = point.Revision,
        Position = point.Position,
        Deletions = point.Deletions,
        LastRepair = point.LastRepair,
    };

    public static JournalPoint? ToPoint(Point? point) =>
        point is null ? null : new(point.ClusterId, point.Revision, point.Position, point.Deletions, point.LastRepair);

    public static Rule ToMessage(JournalRuleStatus rule) => new()
    {
        Name = rule.Name,
        StreamPrefix = Checked(rule.StreamPrefix),
        MinVersion = rule.MinVersion,
        State = (Rule.Types.State)rule.State,
        Position = rule.Position,
    };

    public static JournalRuleStatus ToStatus(Rule rule) =>
        new(rule.Name, rule.StreamPrefix, rule.MinVersion, (JournalRuleState)rule.State, rule.Position);
}
