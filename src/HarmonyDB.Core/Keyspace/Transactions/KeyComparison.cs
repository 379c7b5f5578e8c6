using HarmonyDB.Messages;

namespace HarmonyDB.Keyspace;

/// <summary>The fields of a <see cref="CompareCommand"/>, decoded or in place, and their meaning.</summary>
internal readonly ref struct KeyComparison
{
    public CompareCommand.Types.Result Result { get; init; }

    public CompareCommand.Types.Target Target { get; init; }

    public ReadOnlySpan<byte> Key { get; init; }

    public ReadOnlySpan<byte> RangeEnd { get; init; }

    public ReadOnlySpan<byte> Value { get; init; }

    public long Number { get; init; }

    public static KeyComparison Of(CompareCommand compare) => new()
    {
        Result = compare.Result,
        Target = compare.Target,
        Key = compare.Key.Span,
        RangeEnd = compare.RangeEnd.Span,
        Value = compare.Value.Span,
        Number = compare.Number,
    };

    /// <summary>Whether it holds for the key, or for each key of the range.</summary>
    public bool Holds(in KeyspaceView keyspace)
    {
        var view = keyspace with { OmitsValues = Target != CompareCommand.Types.Target.Value };
        using var scope = new JoinScope();
        return !RangeEnd.IsEmpty ? HoldsInRange(view, scope)
            : view.TryGet(Key, view.State.Revision, out var record) ? Holds(record)
            : HoldsWithoutKey();
    }

    private bool HoldsInRange(in KeyspaceView view, JoinScope scope)
    {
        var range = RangeBounds.Of(Key, RangeEnd);
        var scan = new KeyScan(view, range, view.State.Revision);
        var any = false;
        var holds = true;
        for (; holds && scan.Next(); scope.Clear())
        {
            any = true;
            holds = Holds(scan.Record);
        }

        scan.Dispose();
        return any ? holds : HoldsWithoutKey();
    }

    // A key that does not exist has version, revisions and lease 0, but no value to compare.
    private bool HoldsWithoutKey() => Target != CompareCommand.Types.Target.Value && Holds(default(KeyRecord));

    private bool Holds(KeyRecord record)
    {
        var order = Target switch
        {
            CompareCommand.Types.Target.Version => record.Version.CompareTo(Number),
            CompareCommand.Types.Target.Create => record.CreateRevision.CompareTo(Number),
            CompareCommand.Types.Target.Mod => record.ModRevision.CompareTo(Number),
            CompareCommand.Types.Target.Lease => record.Lease.CompareTo(Number),
            _ => record.Value.SequenceCompareTo(Value),
        };
        return Result switch
        {
            CompareCommand.Types.Result.Equal => order == 0,
            CompareCommand.Types.Result.Greater => order > 0,
            CompareCommand.Types.Result.Less => order < 0,
            _ => order != 0,
        };
    }
}
