using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;

namespace HarmonyDB.Housekeeping;

/// <summary>
/// Decides which of its own alarms a member must raise or clear, so that the replicated alarms match its health. A
/// leader also clears the alarms of former members. Retries with backoff until the change is in the log. Pure.
/// </summary>
internal sealed class OwnAlarms
{
    private static readonly TimeSpan RetryIntervalMinimum = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryIntervalMaximum = TimeSpan.FromMinutes(1);

    private TimeSpan _retryInterval = RetryIntervalMinimum;
    private TimeSpan _dueFrom;

    /// <summary>The alarm commands to propose now.</summary>
    /// <param name="now">The time.</param>
    /// <param name="self">This member's id; 0 before it has one.</param>
    /// <param name="health">How it is.</param>
    /// <param name="alarms">The replicated alarms.</param>
    /// <param name="leads">Whether this member leads.</param>
    public IReadOnlyList<AlarmCommand> Due(TimeSpan now, ulong self, MemberHealth health, AlarmSet alarms, bool leads)
    {
        var changes = new List<AlarmCommand>();
        if (self != 0)
        {
            AddChange(changes, alarms, self, AlarmKind.NoSpace, health.IsDiskFull);
            AddChange(changes, alarms, self, AlarmKind.Corrupt, health.HasCorruptState);
        }

        if (leads && health.Members.Count > 0)
        {
            changes.AddRange(
                alarms.All.Where(a => a.By.HasFlag(AlarmSources.Member) && !health.Members.Contains(a.Member))
                    .Select(a => Change(a.Member, a.Kind, isRaised: false)));
        }

        if (changes.Count == 0)
        {
            _retryInterval = RetryIntervalMinimum;
            _dueFrom = now;
            return changes;
        }

        if (now < _dueFrom)
        {
            return [];
        }

        _dueFrom = now + _retryInterval;
        _retryInterval = _retryInterval * 2 < RetryIntervalMaximum ? _retryInterval * 2 : RetryIntervalMaximum;
        return changes;
    }

    /// <summary>The command that raises or clears one of a member's own alarms.</summary>
    public static AlarmCommand Change(ulong member, AlarmKind kind, bool isRaised) =>
        new() { MemberId = member, Kind = (int)kind, IsOver = !isRaised, IsOwn = true };

    private static void AddChange(List<AlarmCommand> changes, AlarmSet alarms, ulong self, AlarmKind kind, bool isSo)
    {
        if (alarms.SourcesOf(self, kind).HasFlag(AlarmSources.Member) != isSo)
        {
            changes.Add(Change(self, kind, isSo));
        }
    }
}

/// <summary>A member's health, and the ids of all members.</summary>
/// <param name="IsDiskFull">Whether its disk is full.</param>
/// <param name="HasCorruptState">
/// Whether its state was found corrupt, so that it serves nothing until it has rebuilt its store.
/// </param>
/// <param name="Members">The ids of all members.</param>
internal sealed record MemberHealth(bool IsDiskFull, bool HasCorruptState, IReadOnlyCollection<ulong> Members);
