using System.Buffers.Binary;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>The alarms in a store transaction. Batches that change none never open their tree.</summary>
internal sealed class AlarmWriter
{
    private readonly WriteTransaction _transaction;
    private StateHash _hash;

    /// <summary>Creates a writer for a transaction, which the caller still owns.</summary>
    /// <param name="transaction">The transaction.</param>
    /// <param name="alarms">The alarms before it.</param>
    public AlarmWriter(WriteTransaction transaction, AlarmSet alarms)
    {
        _transaction = transaction;
        Alarms = alarms;
    }

    /// <summary>The alarms as they are now.</summary>
    public AlarmSet Alarms { get; private set; }

    /// <summary>What the changes so far add to the state hash, modulo 2^64.</summary>
    public ulong HashDifference => _hash.Value;

    /// <summary>Raises an alarm, or clears it. Spends no revision.</summary>
    /// <param name="command">
    /// The alarm and its source. A client's request clears the alarm completely; a member clears only its own part.
    /// </param>
    /// <param name="result">Receives a rejection, or a deleted count of 1 if an alarm was removed.</param>
    public void Apply(AlarmCommand command, CommandResult result)
    {
        var kind = (AlarmKind)command.Kind;
        var before = Alarms.SourcesOf(command.MemberId, kind);
        var by = command.IsOwn ? AlarmSources.Member : AlarmSources.Request;
        var after = !command.IsOver ? before | by : command.IsOwn ? before & ~by : AlarmSources.None;
        if (after == before)
        {
            return;
        }

        if (before == AlarmSources.None && Alarms.All.Count >= AlarmSet.AlarmsMax)
        {
            result.Refusal = CommandRefusal.TooManyAlarms;
            return;
        }

        result.Deleted = after == AlarmSources.None ? 1 : 0;
        Write(command.MemberId, kind, before, after);
        var others = Alarms.All.Where(a => a.Member != command.MemberId || a.Kind != kind);
        Alarms = new AlarmSet(after == AlarmSources.None
            ? [.. others]
            : [.. others.Append(new StoredAlarm(command.MemberId, kind, after)).OrderBy(a => (a.Member, a.Kind))]);
    }

    private void Write(ulong member, AlarmKind kind, AlarmSources before, AlarmSources after)
    {
        var tree = _transaction.OpenTree(AlarmSet.Tree);
        Span<byte> key = stackalloc byte[AlarmSet.KeyBytes];
        BinaryPrimitives.WriteUInt64BigEndian(key, member);
        key[^1] = (byte)kind;
        if (before != AlarmSources.None)
        {
            _hash.Remove(key, [(byte)before], AlarmSet.HashPart);
        }

        if (after == AlarmSources.None)
        {
            tree.Delete(key);
        }
        else
        {
            tree.Put(key, [(byte)after]);
            _hash.Add(key, [(byte)after], AlarmSet.HashPart);
        }
    }
}
