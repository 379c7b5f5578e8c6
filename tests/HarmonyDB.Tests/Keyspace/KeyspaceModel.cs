using System.Collections.Immutable;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Tests.Keyspace;

/// <summary>
/// What etcd's documentation says of put, delete and range, over a dictionary and as plainly as it can be said.
/// </summary>
internal sealed class KeyspaceModel
{
    private ImmutableSortedDictionary<byte[], StoredKeyValue> _keys =
        ImmutableSortedDictionary.Create<byte[], StoredKeyValue>(
            Comparer<byte[]>.Create((a, b) => a.AsSpan().SequenceCompareTo(b)));

    private ImmutableSortedDictionary<byte[], StoredKeyValue> _before = null!;
    private bool _hasChanged;

    /// <summary>The keys as they were at each revision.</summary>
    public Dictionary<long, ImmutableSortedDictionary<byte[], StoredKeyValue>> States { get; } = [];

    /// <summary>Every put and delete, in order; of a delete the key.</summary>
    public List<(long Revision, bool IsDelete, StoredKeyValue KeyValue)> Events { get; } = [];

    public long Revision { get; private set; } = 1;

    public IEnumerable<StoredKeyValue> Keys => _keys.Values;

    public SortedDictionary<long, (long TimeToLive, long Checkpointed)> Leases { get; } = [];

    public CommandResult Apply(Command command)
    {
        States.TryAdd(Revision, _keys);
        var result = ApplyCommand(command);
        States[Revision] = _keys;
        return result;
    }

    private CommandResult ApplyCommand(Command command)
    {
        var result = new CommandResult();
        switch (command.OperationCase)
        {
            case Command.OperationOneofCase.Put:
                result.Refusal = Refusal(command.Put);
                if (result.Refusal == CommandRefusal.NotRefused)
                {
                    result.Previous.Add(Put(command.Put));
                }

                break;
            case Command.OperationOneofCase.DeleteRange:
                var doomed = Delete(command.DeleteRange);
                result.Deleted = doomed.Count;
                result.Previous.AddRange(command.DeleteRange.PreviousKeyValues ? doomed : []);
                break;
            case Command.OperationOneofCase.Txn:
                _before = _keys;
                result.Refusal = Refusal(command.Txn);
                result.Txn = result.Refusal == CommandRefusal.NotRefused ? Run(command.Txn) : null;
                break;
            default:
                ApplyLease(command, result);
                break;
        }

        Revision += _hasChanged ? 1 : 0;
        _hasChanged = false;
        result.Revision = Revision;
        return result;
    }

    private CommandRefusal Refusal(PutCommand put) =>
        (put.IgnoreLease || put.IgnoreValue) && !_keys.ContainsKey(put.Key.ToByteArray()) ? CommandRefusal.KeyNotFound
        : put.Lease != 0 && !Leases.ContainsKey(put.Lease) ? CommandRefusal.LeaseNotFound
        : CommandRefusal.NotRefused;

    private CommandRefusal Refusal(TxnCommand txn) => Taken(txn).Select(o => o.Put is { } put ? Refusal(put)
        : o.Txn is { } inner ? Refusal(inner)
        : o.Range is { } range && range.Revision > Revision ? CommandRefusal.FutureRevision
        : CommandRefusal.NotRefused).FirstOrDefault(r => r != CommandRefusal.NotRefused);

    // All comparisons are with what there was before the transaction.
    private bool Holds(TxnCommand txn) => txn.Compares.All(c =>
    {
        var found = _before.Values.Where(k => IsIn(k.Key, c.Key, c.RangeEnd)).ToList();
        return found.Count == 0
            ? c.Target != CompareCommand.Types.Target.Value && Holds(c, new StoredKeyValue())
            : found.All(k => Holds(c, k));
    });

    private static bool Holds(CompareCommand compare, StoredKeyValue key)
    {
        var order = compare.Target switch
        {
            CompareCommand.Types.Target.Version => key.Version.CompareTo(compare.Number),
            CompareCommand.Types.Target.Create => key.CreateRevision.CompareTo(compare.Number),
            CompareCommand.Types.Target.Mod => key.ModRevision.CompareTo(compare.Number),
            CompareCommand.Types.Target.Lease => key.Lease.CompareTo(compare.Number),
            _ => key.Value.Span.SequenceCompareTo(compare.Value.Span),
        };
        return compare.Result switch
        {
            CompareCommand.Types.Result.Equal => order == 0,
            CompareCommand.Types.Result.Greater => order > 0,
            CompareCommand.Types.Result.Less => order < 0,
            _ => order != 0,
        };
    }

    private IEnumerable<OperationCommand> Taken(TxnCommand txn) => Holds(txn) ? txn.Success : txn.Failure;

    private TxnCommandResult Run(TxnCommand txn)
    {
        var result = new TxnCommandResult { Succeeded = Holds(txn) };
        foreach (var operation in Taken(txn))
        {
            var given = new OperationCommandResult();
            if (operation.Put is { } put)
            {
                given.Put = new PutOperationResult { Previous = Put(put).FirstOrDefault() };
            }
            else if (operation.DeleteRange is { } delete)
            {
                var doomed = Delete(delete);
                given.DeleteRange = new DeleteRangeOperationResult { Deleted = doomed.Count };
                given.DeleteRange.Previous.AddRange(delete.PreviousKeyValues ? doomed : []);
            }
            else if (operation.Range is { } range)
            {
                var (found, more, count) = Range(new RangeRequest(range.Key.Memory, range.RangeEnd.Memory)
                {
                    Limit = range.Limit,
                    Revision = range.Revision,
                    SortOrder = (RangeSortOrder)range.SortOrder,
                    SortTarget = (RangeSortTarget)range.SortTarget,
                    KeysOnly = range.KeysOnly,
                    CountOnly = range.CountOnly,
                });
                given.Range = new RangeOperationResult { More = more, Count = count };
                given.Range.KeyValues.AddRange(found);
            }
            else
            {
                given.Txn = Run(operation.Txn);
            }

            result.Results.Add(given);
        }

        return result;
    }

    private List<StoredKeyValue> Put(PutCommand put)
    {
        _hasChanged = true;
        var revision = Revision + 1;
        var isThere = _keys.TryGetValue(put.Key.ToByteArray(), out var before);
        _keys = _keys.SetItem(put.Key.ToByteArray(), new StoredKeyValue
        {
            Key = put.Key,
            Value = put.IgnoreValue ? before!.Value : put.Value,
            CreateRevision = isThere ? before!.CreateRevision : revision,
            ModRevision = revision,
            Version = isThere ? before!.Version + 1 : 1,
            Lease = put.IgnoreLease ? before!.Lease : put.Lease,
        });
        Events.Add((revision, false, _keys[put.Key.ToByteArray()]));
        return isThere && put.PreviousKeyValue ? [before!] : [];
    }

    private List<StoredKeyValue> Delete(DeleteRangeCommand delete)
    {
        var doomed = _keys.Values.Where(k => IsIn(k.Key, delete.Key, delete.RangeEnd)).ToList();
        Remove(doomed);
        return doomed;
    }

    private void Remove(List<StoredKeyValue> doomed)
    {
        _hasChanged |= doomed.Count > 0;
        _keys = _keys.RemoveRange(doomed.Select(k => k.Key.ToByteArray()));
        Events.AddRange(doomed.Select(k => (Revision + 1, true, k)));
    }

    private void ApplyLease(Command command, CommandResult result)
    {
        if (command.LeaseGrant is { } grant)
        {
            result.Refusal = Leases.TryAdd(grant.Id, (grant.TimeToLive, 0))
                ? CommandRefusal.NotRefused
                : CommandRefusal.LeaseExists;
        }
        else if (command.LeaseRevoke is { } revoke)
        {
            result.Refusal = Leases.Remove(revoke.Id) ? CommandRefusal.NotRefused : CommandRefusal.LeaseNotFound;
            var doomed = _keys.Values.Where(k => k.Lease == revoke.Id).ToList();
            Remove(doomed);
            result.Deleted = doomed.Count;
        }
        else
        {
            foreach (var lease in command.LeaseCheckpoint.Leases)
            {
                if (Leases.TryGetValue(lease.Id, out var before))
                {
                    Leases[lease.Id] =
                        before with { Checkpointed = lease.Remaining < before.TimeToLive ? lease.Remaining : 0 };
                }
            }
        }
    }

    public (List<StoredKeyValue> KeyValues, bool More, long Count) Range(RangeRequest request)
    {
        var key = ByteString.CopyFrom(request.Key.Span);
        var rangeEnd = ByteString.CopyFrom(request.RangeEnd.Span);
        var keys = request.Revision > 0 ? States[request.Revision] : _keys;
        var all = keys.Values.Where(k => IsIn(k.Key, key, rangeEnd)).Select(k => k.Clone()).ToList();
        if (request.CountOnly)
        {
            return ([], false, all.Count);
        }

        var found = all.Where(k => IsWithin(k.ModRevision, request.MinModRevision, request.MaxModRevision)
            && IsWithin(k.CreateRevision, request.MinCreateRevision, request.MaxCreateRevision)).ToList();
        if (request.Limit > 0
            && request is
            {
                SortOrder: RangeSortOrder.None,
                MinModRevision: 0,
                MaxModRevision: 0,
                MinCreateRevision: 0,
                MaxCreateRevision: 0
            })
        {
            found = found.Take((int)request.Limit + 1).ToList();
        }

        var sorted = Sort(found, request);
        var limited = request.Limit > 0 ? sorted.Take((int)request.Limit).ToList() : sorted;
        if (request.KeysOnly)
        {
            limited.ForEach(k => k.Value = ByteString.Empty);
        }

        return (limited, sorted.Count > limited.Count, all.Count);
    }

    private static bool IsWithin(long revision, long min, long max) =>
        (min == 0 || revision >= min) && (max == 0 || revision <= max);

    private static List<StoredKeyValue> Sort(List<StoredKeyValue> found, RangeRequest request)
    {
        var bytes = Comparer<ByteString>.Create((a, b) => a.Span.SequenceCompareTo(b.Span));
        IEnumerable<StoredKeyValue> sorted = request.SortTarget switch
        {
            RangeSortTarget.Version => found.OrderBy(k => k.Version),
            RangeSortTarget.Create => found.OrderBy(k => k.CreateRevision),
            RangeSortTarget.Mod => found.OrderBy(k => k.ModRevision),
            RangeSortTarget.Value => found.OrderBy(k => k.Value, bytes),
            _ => found.OrderBy(k => k.Key, bytes),
        };
        if (request.SortOrder == RangeSortOrder.Descend)
        {
            // Backwards, but those that are equal in key order: backwards twice.
            found.Reverse();
            var reversed = new RangeRequest(request.Key) { SortTarget = request.SortTarget };
            sorted = Sort(found, reversed).AsEnumerable().Reverse();
        }

        return sorted.ToList();
    }

    private static bool IsIn(ByteString candidate, ByteString key, ByteString rangeEnd)
    {
        if (rangeEnd.IsEmpty)
        {
            return candidate == key;
        }

        var toTheLast = rangeEnd.Length == 1 && rangeEnd[0] == 0;
        return candidate.Span.SequenceCompareTo(key.Span) >= 0
            && (toTheLast || candidate.Span.SequenceCompareTo(rangeEnd.Span) < 0);
    }
}
