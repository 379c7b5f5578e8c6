using System.Buffers.Binary;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// The active alarms and what they forbid, by etcd's rules. An alarm raised on request binds all members. One that a
/// member raised about itself is informational: that member rejects what it cannot do, and the others continue.
/// Immutable.
/// </summary>
internal sealed class AlarmSet
{
    /// <summary>
    /// The maximum number of alarms; further ones are rejected. A constant, so that it is the same on every node.
    /// </summary>
    public const int AlarmsMax = 256;

    /// <summary>
    /// Length of an alarm's key in <see cref="Tree"/>: the member's id, 8 bytes, big-endian, and the kind.
    /// </summary>
    public const int KeyBytes = sizeof(ulong) + 1;

    /// <summary>Sets <see cref="Tree"/> apart in the <see cref="StateHash"/>.</summary>
    public const ulong HashPart = 5;

    private readonly bool _isCorrupt;

    /// <summary>Creates a set of alarms.</summary>
    /// <param name="alarms">The alarms, each once.</param>
    public AlarmSet(IReadOnlyList<StoredAlarm> alarms)
    {
        All = alarms;
        ForbidsNewData = alarms.Any(a => a.ForbidsNewData);
        _isCorrupt = alarms.Any(a => a.Kind == AlarmKind.Corrupt && a.By.HasFlag(AlarmSources.Request));
    }

    /// <summary>Tree of the alarms: key to one byte, <see cref="AlarmSources"/>.</summary>
    public static ReadOnlySpan<byte> Tree => "alarms"u8;

    /// <summary>All alarms.</summary>
    public IReadOnlyList<StoredAlarm> All { get; }

    /// <summary>Whether a NOSPACE alarm binds all members.</summary>
    public bool ForbidsNewData { get; }

    /// <summary>Reads the alarms of a snapshot.</summary>
    /// <exception cref="KeyspaceCorruptException">A record is corrupt.</exception>
    public static AlarmSet Read(ReadTransaction transaction)
    {
        var found = new List<StoredAlarm>();
        if (transaction.TryOpenTree(Tree, out var alarms))
        {
            using var cursor = alarms.OpenCursor();
            for (var isAt = cursor.SeekCeiling([]); isAt; isAt = cursor.Next())
            {
                found.Add(cursor.Key.Length == KeyBytes && cursor.Value.Length == 1
                    ? new StoredAlarm(
                        BinaryPrimitives.ReadUInt64BigEndian(cursor.Key),
                        (AlarmKind)cursor.Key[^1],
                        (AlarmSources)cursor.Value[0])
                    : throw new KeyspaceCorruptException(
                        $"An alarm has a key of {cursor.Key.Length} and a value of {cursor.Value.Length} bytes."));
            }
        }

        return new AlarmSet(found);
    }

    /// <summary>The sources that have raised an alarm.</summary>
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
    /// Why a command must be rejected. NOSPACE forbids new data: puts, transactions that could put, and lease grants.
    /// CORRUPT forbids all changes, except the rest of a compaction that has begun. Reads never come here.
    /// </summary>
    public CommandRefusal Refusal(Command command)
    {
        if (_isCorrupt)
        {
            bool isAdmitted = OperationTable.RuleOf(command).Effect == DataEffect.None;
            return isAdmitted ? CommandRefusal.NotRefused : CommandRefusal.Corrupt;
        }

        return ForbidsNewData && CommandSpace.AddsData(command) ? CommandRefusal.NoSpace : CommandRefusal.NotRefused;
    }
}

/// <summary>An alarm of a member.</summary>
/// <param name="Member">The member it is about.</param>
/// <param name="Kind">What is wrong with it.</param>
/// <param name="By">Its sources.</param>
internal readonly record struct StoredAlarm(ulong Member, AlarmKind Kind, AlarmSources By)
{
    /// <summary>Whether it is a NOSPACE alarm that binds all members.</summary>
    public bool ForbidsNewData => Kind == AlarmKind.NoSpace && By.HasFlag(AlarmSources.Request);
}

/// <summary>The sources of an alarm. Part of the file format.</summary>
[Flags]
internal enum AlarmSources : byte
{
    /// <summary>The alarm is not raised.</summary>
    None = 0,

    /// <summary>The member itself, which also clears it.</summary>
    Member = 1,

    /// <summary>A client's request.</summary>
    Request = 2,
}
