using System.Text.Unicode;
using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Keyspace;

/// <summary>The form of a commit. It is checked when the commit is proposed, and again when it is applied.</summary>
internal static class CommitLayout
{
    /// <summary>What no node would propose, beyond what is wrong for any transaction; null if nothing is.</summary>
    public static string? Problem(CommitCommand commit)
    {
        if (StreamLayout.Problem(commit.Journal.Length, 0, needsName: false) is { } problem)
        {
            return problem;
        }

        if (!Utf8.IsValid(commit.Journal.Span))
        {
            return "a journal name that is not UTF-8";
        }

        if (commit.Txn is { } txn && (TxnRules.IsTooDeep(txn) || !OnlyWrites(txn)))
        {
            return "a commit with a read, a previous value or a failure branch";
        }

        return GuardsProblem(commit) ?? AppendsProblem(commit) ?? RulesProblem(commit);
    }

    private static bool OnlyWrites(TxnCommand txn) => txn.Failure.Count == 0 && txn.Success.All(
        static operation => operation switch
        {
            { Put.PreviousKeyValue: false } or { DeleteRange.PreviousKeyValues: false } => true,
            { Txn: { } inner } => OnlyWrites(inner),
            _ => false,
        });

    private static string? GuardsProblem(CommitCommand commit)
    {
        if (commit.Guards.Count > JournalCommit.MaxGuards)
        {
            return $"{commit.Guards.Count} guards of streams and tags, where {JournalCommit.MaxGuards} are the most";
        }

        if (commit.Guards.Sum(static guard => guard.HasDeletions ? guard.FirstEvents.Count : 0)
            > JournalCommit.MaxFirstEvents)
        {
            return $"guards that name more than {JournalCommit.MaxFirstEvents} events";
        }

        foreach (EventGuard guard in commit.Guards)
        {
            if (StreamLayout.Problem(0, guard.Name.Length, needsName: !guard.IsTag) is { } problem)
            {
                return problem;
            }

            if (guard.Position is < 0 or long.MaxValue)
            {
                return $"a guard with the position {guard.Position}";
            }
        }

        return null;
    }

    private static string? AppendsProblem(CommitCommand commit)
    {
        foreach (StreamCommand append in commit.Appends)
        {
            if (append is not { Append: not null, Upload: 0, UploadBytes: 0 } || append.Journal != commit.Journal)
            {
                return "a commit with an upload, another journal, or an action other than an append";
            }

            if (StreamLayout.Problem(append, isInCommit: true) is { } problem)
            {
                return problem;
            }
        }

        return commit.Appends.Count > JournalCommit.MaxStreams
            && commit.Appends.DistinctBy(append => append.Stream).Count() > JournalCommit.MaxStreams
            ? $"appends to more than {JournalCommit.MaxStreams} streams"
            : null;
    }

    private static string? RulesProblem(CommitCommand commit)
    {
        if (commit.Rules.Count > RuleLayout.MaxRules || !commit.Rules.All(IsValid))
        {
            return "invalid rules";
        }

        return commit.RuleChange switch
        {
            null => null,
            { Expected: null, Next: null } => "a change of no rule",
            { Expected: { } before, Next: { } next } when before.Name != next.Name => "a change of two rules",
            var change when !IsValid(change.Expected) || !IsValid(change.Next) => "an invalid change of a rule",
            _ => null,
        };
    }

    private static bool IsValid(RuleEntry? rule) => rule is null
        || (RuleLayout.Problem(rule.Name, rule.Prefix, rule.Version) is null
            && Enum.IsDefined((JournalRuleState)rule.State) && rule.Position >= 0 && !rule.HasDeletedPosition);
}
