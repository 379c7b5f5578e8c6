using HarmonyDB.Messages;

namespace HarmonyDB.Replication;

/// <summary>
/// The time from a restore for several members until a majority of the expected voters has the data. The restored
/// member is a quorum by itself, so its disk alone would acknowledge writes. Pure.
/// </summary>
internal sealed class MajorityWait(ReplicaOptions options, ReplicaRestore restore)
{
    private static readonly TimeSpan FirstReminderAfter = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ReminderInterval = TimeSpan.FromMinutes(1);

    private TimeSpan? _nextReminder;

    /// <summary>What is awaited, with the remedy. Once it is null, it stays null.</summary>
    public string? Reason { get; private set; } =
        restore is { AwaitsMajority: true, Configuration: { } members } ? Shortage(options, members) : null;

    /// <summary>Counts the voters. A learner becomes one only when it has the data.</summary>
    /// <returns>A reminder for the log, if one is due.</returns>
    public NoticeEffect? Tick(ReplicaState state, TimeSpan now)
    {
        if (Reason is not null && state.IsConfigurationSettled)
        {
            Reason = Shortage(options, state.Configuration!);
        }

        _nextReminder ??= now + FirstReminderAfter;
        if (Reason is null || now < _nextReminder)
        {
            return null;
        }

        _nextReminder = now + ReminderInterval;
        return new NoticeEffect(NoticeKind.Membership, true, Reason);
    }

    private static string? Shortage(ReplicaOptions options, ClusterConfiguration configuration)
    {
        int voters = configuration.Members.Count(member => !member.IsLearner);
        int expected = options.Discovery?.ExpectedVoters
            ?? configuration.Members.Count(member => !member.IsLearner || member.WantsVote);
        string remedy = options.RestoresIfEmpty
            ? "restart this node with harmony.archive.restore-if-empty = off (RestoreIfEmpty = false)"
            : "stop this node, and run harmony recover on its data directory";
        return 2 * voters > expected
            ? null
            : $"The restored database is on {voters} of {expected} members, and writes wait until a majority has it. "
                + $"Check that the other members run. To continue without them, {remedy}.";
    }
}
