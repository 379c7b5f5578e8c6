using System.Buffers.Binary;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// The alarms that are raised, and what they forbid: etcd's rules. One that somebody raised binds all members; one that a member raised of itself is there to be seen, as that member
/// refuses by itself what it cannot do, and the others can go on. Immutable.
/// </summary>
internal sealed class AlarmSet
{
    /// <summary>Most alarms: one more is refused. A constant, so that it is the same on every node.</summary>
    public const int AlarmsMax = 256;

    /// <summary>Length of an alarm's key in <see cref="Tree"/>: the member's id, 8 bytes, big-endian, and the kind.</summary>
    public const int KeyBytes = sizeof(ulong) + 1;

    /// <summary>Sets <see cref="Tree"/> apart in the <see cref="StateHash"/>.</summary>
    public const ulong HashPart = 5;

    private readonly bool _isNoSpace;
    private readonly bool _isCorrupt;

    /// <summary>Creates it.</summary>
    /// <param name="alarms">The alarms, each once.</param>
    public AlarmSet(IReadOnlyList<StoredAlarm> alarms)
    {
        All = alarms;
        _isNoSpace = alarms.Any(a => a.Kind == AlarmKind.NoSpace && a.By.HasFlag(AlarmSources.Request));
        _isCorrupt = alarms.Any(a => a.Kind == AlarmKind.Corrupt && a.By.HasFlag(AlarmSources.Request));
    }

    /// <summary>Tree of the alarms: key to one byte, <see cref="AlarmSources"/>.</summary>
    public static ReadOnlySpan<byte> Tree => "alarms"u8;

    /// <summary>All of them.</summary>
    public IReadOnlyList<StoredAlarm> All { get; }

    /// <summary>Reads those of a snapshot.</summary>
    /// <exception cref="KeyspaceCorruptException">A record is damaged.</exception>
    public static AlarmSet Read(ReadTransaction transaction)
    {
        var found = new List<StoredAlarm>();
        if (transaction.TryOpenTree(Tree, out var alarms))
        {
            using var cursor = alarms.OpenCursor();
            for (var isAt = cursor.SeekCeiling([]); isAt; isAt = cursor.Next())
            {
                found.Add(cursor.Key.Length == KeyBytes && cursor.Value.Length == 1
                    ? new StoredAlarm(BinaryPrimitives.ReadUInt64BigEndian(cursor.Key), (AlarmKind)cursor.Key[^1], (AlarmSources)cursor.Value[0])
                    : throw new KeyspaceCorruptException($"An alarm has a key of {cursor.Key.Length} and a value of {cursor.Value.Length} bytes."));
            }
        }

        return new AlarmSet(found);
    }

    /// <summary>By whom an alarm is raised.</summary>
    public AlarmSources SourcesOf(ulong member, AlarmKind kind)
    {
        for (var i = 0; i < All.Count; i++)
        {
            if (All[i].Member == member && All[i].Kind == kind)
            {
                return All[i].By;
            }
        }

        return AlarmSources.None;
    }

    /// <summary>
    /// Why a command must not be carried out. Without space there is nothing new: no put, no transaction that could put, no lease. With corrupt data nothing is changed, and only what a
    /// compaction has begun goes on. Reads never come here.
    /// </summary>
    public CommandRefusal Refusal(Command command)
    {
        if (_isCorrupt)
        {
            bool isAdmitted = OperationTable.RuleOf(command).Effect == DataEffect.None;
            return isAdmitted ? CommandRefusal.NotRefused : CommandRefusal.Corrupt;
        }

        return _isNoSpace && CommandSpace.AddsData(command) ? CommandRefusal.NoSpace : CommandRefusal.NotRefused;
    }
}

/// <summary>An alarm of a member.</summary>
/// <param name="Member">The member it is about.</param>
/// <param name="Kind">What is wrong with it.</param>
/// <param name="By">Who raised it.</param>
internal readonly record struct StoredAlarm(ulong Member, AlarmKind Kind, AlarmSources By);

/// <summary>Who raised an alarm. Part of the file format.</summary>
[Flags]
internal enum AlarmSources : byte
{
    /// <summary>Nobody: it is not there.</summary>
    None = 0,

    /// <summary>The member, of itself; it takes it back by itself.</summary>
    Member = 1,

    /// <summary>Somebody who asked for it.</summary>
    Request = 2,
}
