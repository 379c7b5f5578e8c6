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

        return GuardsProblem(commit) ?? AppendsProblem(commit) ?? RulesProblem(commit) ?? StepsProblem(commit);
    }

    /// <summary>Its puts and deletes, in their order.</summary>
    public static OperationCommand[] WritesOf(CommitCommand commit) =>
        commit.Txn is { } txn ? [.. CommandSpace.Operations(txn)] : [];

    private static string? StepsProblem(CommitCommand commit)
    {
        if (!commit.IsShared)
        {
            return null;
        }

        ReadOnlySpan<OperationCommand> rest = WritesOf(commit);
        if (commit.Steps.Sum(static size => (long)size) != rest.Length)
        {
            return "steps that do not add up to its writes";
        }

        foreach (int size in commit.Steps.Select(static size => (int)size))
        {
            if (!AreSingleAscendingKeys(rest[..size]))
            {
                return "a step with a range, a put that keeps a value or a lease, or keys that do not ascend";
            }

            rest = rest[size..];
        }

        return null;
    }

    // A put that keeps something depends on the steps before it, while all checks come before the first write.
    private static bool AreSingleAscendingKeys(ReadOnlySpan<OperationCommand> step)
    {
        ReadOnlySpan<byte> last = [];
        foreach (OperationCommand write in step)
        {
            ReadOnlySpan<byte> key = (write.Put?.Key ?? write.DeleteRange.Key).Span;
            if (write.DeleteRange is { RangeEnd.IsEmpty: false }
                || write.Put is { IgnoreValue: true } or { IgnoreLease: true }
                || key.SequenceCompareTo(last) <= 0)
            {
                return false;
            }

            last = key;
        }

        return true;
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

        if (commit.FirstPosition < 0 || commit is { FirstPosition: > 0, Appends.Count: 0 })
        {
            return $"the first position {commit.FirstPosition}";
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
