using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Keyspace;

/// <summary>
/// A batch whose privileged work passes the NOSPACE alarms: it clears them before that work, and raises them
/// again after it. An entry is atomic, so no reader sees them cleared, and every release applies it alike.
/// </summary>
internal sealed class AlarmExemption
{
    private readonly List<int> _positions = [];

    /// <summary>Rewrites a batch.</summary>
    /// <param name="commands">Its commands, none of which changes an alarm.</param>
    /// <param name="alarms">The alarms exactly as they are before its entry.</param>
    public AlarmExemption(IReadOnlyList<Command> commands, AlarmSet alarms)
    {
        StoredAlarm[] binding = [.. alarms.All.Where(alarm => alarm.ForbidsNewData)];
        var batch = new CommandBatch();
        bool areCleared = false;
        foreach (Command command in commands)
        {
            SetCleared(CommandSpace.IsPrivileged(command));
            _positions.Add(batch.Commands.Count);
            batch.Commands.Add(command);
        }

        SetCleared(false);
        Payload = batch.ToByteArray();

        void SetCleared(bool clears)
        {
            if (clears != areCleared)
            {
                areCleared = clears;
                batch.Commands.AddRange(
                    binding.SelectMany(alarm => Changes(alarm, clears)).Select(each => new Command { Alarm = each }));
            }
        }
    }

    /// <summary>The batch to propose.</summary>
    public ReadOnlyMemory<byte> Payload { get; }

    /// <summary>Picks the results of the original commands from those of the entry.</summary>
    public CommandResult[] ResultsOf(IReadOnlyList<CommandResult> entry) =>
        [.. _positions.TakeWhile(position => position < entry.Count).Select(position => entry[position])];

    private static IEnumerable<AlarmCommand> Changes(StoredAlarm alarm, bool clears)
    {
        yield return new AlarmCommand { MemberId = alarm.Member, Kind = (int)AlarmKind.NoSpace, IsOver = clears };

        // Clearing removes the member's own part too.
        if (!clears && alarm.By.HasFlag(AlarmSources.Member))
        {
            yield return new AlarmCommand { MemberId = alarm.Member, Kind = (int)AlarmKind.NoSpace, IsOwn = true };
        }
    }
}
