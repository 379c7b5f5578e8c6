using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using Xunit;

namespace HarmonyDB.Tests.Keyspace;

/// <summary>What the history must be, whatever was done to it.</summary>
internal static class HistoryAssert
{
    /// <summary>
    /// From each key's last change all its events are reached, each has its reason to be there, and nothing is left of
    /// what a compaction dealt with.
    /// </summary>
    public static void IsWhole(int seed, KeyspaceFixture keyspace)
    {
        using var read = keyspace.Store.BeginRead();
        var state = KeyspaceReader.State(read);
        if (!read.TryOpenTree(KeyspaceLayout.HistoryTree, out var events))
        {
            return;
        }

        var view = new KeyspaceView(read, state);
        var reached = 0L;
        if (!view.Latest.IsEmpty)
        {
            using var latest = view.Latest.OpenCursor();
            for (var found = latest.SeekCeiling([]); found; found = latest.Next())
            {
                Assert.False(view.Deleted.TryGet(latest.Key, out _), $"seed {seed}: a key is there and deleted");
                var record = KeyRecord.ReadLatest(view.Latest.Whole(latest.Value));
                reached += Reached(seed, view, record.ModifiedAt, latest.Key);
            }
        }

        if (!view.Deleted.IsEmpty)
        {
            using var deleted = view.Deleted.OpenCursor();
            for (var found = deleted.SeekCeiling([]); found; found = deleted.Next())
            {
                var at = Predecessor.ReadDelete(deleted.Value).At;
                Assert.True(!(at < state.Swept) && view.Event(at).IsDelete, $"seed {seed}: the delete {at}");
                reached += Reached(seed, view, at, deleted.Key);
            }
        }

        Assert.True(reached == events.Count, $"seed {seed}: {events.Count} events, of which {reached} are reached");
    }

    private static long Reached(int seed, KeyspaceView view, HistoryKey at, ReadOnlySpan<byte> key)
    {
        var swept = view.State.Swept;
        if (at < swept)
        {
            // The latest version, and nothing before it.
            return 0;
        }

        var times = new List<HistoryKey>();
        var count = 0L;
        for (var isOver = false; !isOver; count++)
        {
            var change = view.Event(at);
            Assert.True(change.Key.SequenceEqual(key), $"seed {seed}: the event {at} is another key's");
            Assert.True(change.IsDelete || change.Record.Version > 0);
            times.Add(at);

            // What was there when the sweep passed has its event, and no more. A delete before it has none.
            isOver = at < swept || !change.HasPredecessor || (change.Predecessor < swept && !change.HasPrevious);
            at = change.Predecessor;
        }

        // Each points to the changes whose numbers come of clearing its lowest bits, as far as they are still there.
        for (var i = 0; i < times.Count; i++)
        {
            var pointers = view.Event(times[i]).Pointers;
            var number = pointers.Number;
            var last = times[^1];
            var expected = i;
            for (var pointed = number & (number - 1);
                pointed > 0 && number - pointed < (ulong)(times.Count - i)
                    && times[i + (int)(number - pointed)].Revision > last.Revision;
                pointed &= pointed - 1)
            {
                expected = i + (int)(number - pointed);
            }

            Assert.True(
                times[expected] == pointers.OldestAfter(times[i], last.Revision),
                $"seed {seed}: the pointers of {times[i]}, change {number}");
        }

        return count;
    }

    /// <summary>
    /// The events from a revision on are the model's, each with what the key was before its revision.
    /// </summary>
    public static void SameEvents(int seed, KeyspaceModel model, KeyspaceFixture keyspace, long fromRevision)
    {
        var expected = new List<string>();
        foreach (var (revision, isDelete, change) in model.Events.Where(e => e.Revision >= fromRevision))
        {
            var previous = model.States[revision - 1].TryGetValue(change.Key.ToByteArray(), out var before)
                ? $"{before.ModRevision} {before.Value.ToBase64()}"
                : "new";
            var key = Convert.ToHexString(change.Key.Span);
            expected.Add(isDelete
                ? $"{revision} delete {key} {previous}"
                : $"{revision} put {key} {change.CreateRevision} {change.Version} {change.Lease} "
                    + $"{change.Value.ToBase64()} {previous}");
        }

        Assert.Equal(expected, Events(keyspace, fromRevision));
        Assert.True(expected.Count > 0 || fromRevision > model.Revision, $"seed {seed}: no events from {fromRevision}");
    }

    public static List<string> Events(KeyspaceFixture keyspace, long fromRevision)
    {
        var found = new List<string>();
        using var read = keyspace.Store.BeginRead();
        using var events = KeyspaceReader.ReadEvents(read, fromRevision);
        var last = default(HistoryKey);
        while (events.Next())
        {
            var change = events.Current;
            Assert.True(last < change.At);
            last = change.At;
            var previous = events.TryGetPrevious(change, out var p)
                ? $"{p.ModRevision} {Convert.ToBase64String(p.Value)}"
                : "new";
            var key = Convert.ToHexString(change.Key);
            found.Add(change.IsDelete
                ? $"{change.At.Revision} delete {key} {previous}"
                : $"{change.At.Revision} put {key} {change.Record.CreateRevision} {change.Record.Version} "
                    + $"{change.Record.Lease} "
                    + $"{Convert.ToBase64String(change.Record.Value)} {previous}");
        }

        return found;
    }

    public static void Same(
        int seed, (List<StoredKeyValue> KeyValues, bool More, long Count) expected, RangeResult actual)
    {
        Assert.True(
            expected.Count == actual.Count, $"seed {seed}: expected a count of {expected.Count}, got {actual.Count}");
        Assert.True(
            expected.More == actual.More, $"seed {seed}: expected more to be {expected.More}, got {actual.More}");
        Assert.Equal(
            expected.KeyValues.Select(
                k => $"{Convert.ToHexString(k.Key.Span)} {k.CreateRevision} {k.ModRevision} {k.Version} "
                    + $"{k.Lease} {k.Value.ToBase64()}"),
            actual.KeyValues.Select(
                k => $"{Convert.ToHexString(k.Key.Span)} {k.CreateRevision} {k.ModRevision} {k.Version} "
                    + $"{k.Lease} {Convert.ToBase64String(k.Value.Span)}"));
    }

    /// <summary>Every byte of the history.</summary>
    public static List<string> Dump(KeyspaceFixture keyspace)
    {
        var lines = new List<string>();
        using var read = keyspace.Store.BeginRead();
        foreach (var name in (byte[][])[KeyspaceLayout.HistoryTree.ToArray(), KeyspaceLayout.DeletedTree.ToArray()])
        {
            if (!read.TryOpenTree(name, out var tree) || tree.Count == 0)
            {
                continue;
            }

            using var cursor = tree.OpenCursor();
            for (var found = cursor.SeekFirst(); found; found = cursor.Next())
            {
                lines.Add($"{name[0]} {Convert.ToHexString(cursor.Key)} {Convert.ToHexString(cursor.Value)}");
            }
        }

        return lines;
    }
}
