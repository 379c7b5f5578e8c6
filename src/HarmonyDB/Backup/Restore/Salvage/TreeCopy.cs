using System.Buffers.Binary;
using HarmonyDB.Keyspace;
using HarmonyDB.Storage.Tools;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>Copies the readable records of a damaged state into a draft, and notes each tree's holes.</summary>
internal sealed class TreeCopy(StoreRemains source, DraftStore draft)
{
    private const int SampleRecords = 64;
    private const int SampleBytes = 1 << 20;

    private readonly TreeShape[] _shapes = TreeShape.Of(draft);

    // The trees that may have intact pages below a damaged one.
    private readonly HashSet<DraftTree> _cut = [];

    /// <returns>The trees that had wrong content under valid checksums.</returns>
    public HashSet<DraftTree> Run()
    {
        HashSet<DraftTree> wrong = [];
        List<(byte[] Name, TreeRecord Record)>? trees = source.Trees();
        foreach (DraftTree tree in trees is null ? draft.Trees : [])
        {
            tree.Holes.Add(RangeSet.All);
            _cut.Add(tree);
        }

        foreach ((byte[] name, TreeRecord record) in trees ?? [])
        {
            DraftTree tree = draft[name];
            if (!_shapes.Any(shape => shape.Tree == tree || shape.Tree.Fragments == tree))
            {
                throw new KeyspaceCorruptException(
                    $"The store has a tree {Doubts.Quote(name)}, whose losses this release could not list.");
            }

            tree.ExpectedCount = record.Count;
            if (Copy(record.Root, tree) && !tree.HasExpectedCount)
            {
                wrong.Add(tree);
            }
        }

        // The state hash will prove the other trees, but it does not cover this one.
        if (_cut.Count > 0 && AdoptOrphans() && trees is null && draft.State is not null)
        {
            draft.System.Holes.Clear();
        }

        foreach (TreeShape shape in _shapes)
        {
            if (shape.Tree.HasExpectedCount)
            {
                shape.Tree.Holes.Clear();
            }

            foreach ((byte[] key, byte[] value) in shape.Tree.Stored().Where(r => !shape.IsValid(r.Key, r.Value)))
            {
                shape.Tree.Writer.Delete(key);
                shape.Tree.Holes.Add(RangeSet.Key(key));
                if (!shape.Tree.IsStub(value))
                {
                    wrong.Add(shape.Tree);
                }
            }

            if (shape.Tree is { Holes.Any: true, Fragments: { } fragments })
            {
                FreeStrayFragments(shape.Tree, fragments);
            }
        }

        return wrong;
    }

    private static long OffsetOf(byte[] key) => BinaryPrimitives.ReadInt64BigEndian(key);

    // The key of a fragment is its offset, so the next one's is just beyond its end.
    private static bool MayBeFragments(List<(byte[] Key, byte[] Value)> sample) =>
        sample.TrueForAll(record => record.Key is [0, 0, 0, _, _, _, _, _])
        && sample.Zip(sample.Skip(1), (a, b) => OffsetOf(b.Key) - OffsetOf(a.Key) - a.Value.Length)
            .All(gap => gap >= PackingRule.FragmentOverhead);

    private static bool HasValueIn(DraftTree tree, List<(byte[] Key, byte[] Value)> fragments) =>
        tree.Stored().Where(record => tree.IsStub(record.Value)).Select(record => ValueStub.Read(record.Value)).Any(
            stub => stub.Checksum == ValueStub.ChecksumOf(
                [.. fragments.Where(f => OffsetOf(f.Key) >= stub.Start && OffsetOf(f.Key) < stub.End)
                    .SelectMany(f => f.Value)]));

    // Returns whether all was readable.
    private bool Copy(ulong root, DraftTree tree)
    {
        bool isWhole = true;
        foreach ((byte[] key, byte[] value) in source.Read(root, Lose))
        {
            tree.Put(key, value);
        }

        return isWhole;

        void Lose(LostRange range, bool isBranch)
        {
            isWhole = false;
            tree.Holes.Add(range);
            _cut.UnionWith(isBranch ? [tree] : []);
        }
    }

    // Returns whether each has found a tree, and was readable.
    private bool AdoptOrphans()
    {
        List<ulong> orphans = source.Orphans();
        bool areWhole = true;
        foreach (TreeShape shape in _shapes)
        {
            Adopt(shape.Tree, sample => sample.TrueForAll(record => shape.Resembles(record.Key, record.Value))
                && !(shape.Tree == draft.Latest && MayBeFragments(sample)));
        }

        DraftTree[] packed = [.. draft.Trees.Where(tree => tree.Fragments is { } own && _cut.Contains(own))];
        foreach (DraftTree tree in packed)
        {
            Adopt(tree.Fragments!, sample => sample.TrueForAll(record => record.Key.Length == sizeof(long))
                && (packed.Length == 1 || HasValueIn(tree, sample)));
        }

        return areWhole && orphans.Count == 0;

        void Adopt(DraftTree tree, Func<List<(byte[] Key, byte[] Value)>, bool> fits) => orphans.RemoveAll(root =>
        {
            bool isOwn = _cut.Contains(tree) && Sample(root) is { Count: > 0 } sample
                && sample.TrueForAll(record => tree.Holes.Contains(record.Key) && !tree.Has(record.Key))
                && (_cut.Count == 1 || fits(sample));
            areWhole &= !isOwn || Copy(root, tree);

            // After a guess, only the state hash is proof.
            tree.ExpectedCount = isOwn && _cut.Count > 1 ? null : tree.ExpectedCount;
            return isOwn;
        });
    }

    private List<(byte[] Key, byte[] Value)> Sample(ulong root)
    {
        long bytes = 0;
        return [.. source.Read(root, (_, _) => { }).Take(SampleRecords)
            .TakeWhile(record => (bytes += record.Value.Length) < SampleBytes + record.Value.Length)];
    }

    private void FreeStrayFragments(DraftTree tree, DraftTree fragments)
    {
        var used = new DraftTree(draft, [.. "used-fragments"u8]);
        foreach ((_, byte[] value) in tree.Stored().Where(record => tree.IsStub(record.Value)))
        {
            var stub = ValueStub.Read(value);
            used.Put(ValueStub.KeyOf(stub.Start, new byte[8]), ValueStub.KeyOf(stub.End, new byte[8]));
        }

        byte[] from = [];
        foreach ((byte[] start, byte[] end) in used.Stored())
        {
            fragments.Writer.DeleteRange(from, start);
            from = end;
        }

        fragments.Writer.DeleteRange(from, []);
        used.Clear();
    }
}
