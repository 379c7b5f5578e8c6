using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tools;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Storage.Tests.Tree;

public sealed class NestedTreeTests
{
    // Names that look like lengths and separators, and one that needs pages of its own.
    private static readonly byte[][] Names =
        [[0], [0, 0], [0, 1, 97], [97], [97, 0, 0, 97], StoreFixture.Bytes(1500, 98)];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Speed", "Slow")]
    public void RandomChanges_MatchAModel_AndEveryToolKeepsThem(int seed)
    {
        var random = new Random(seed);
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        using Store store = StoreFixture.Open(disk);
        var model = new Node();
        for (int round = 0; round < 40; round++)
        {
            Node changed = model.Clone();
            using (WriteTransaction transaction = store.BeginWrite())
            {
                for (int step = 0; step < 25; step++)
                {
                    Change(transaction, changed, random);
                }

                Assert.Equal(changed.Names, transaction.ListTrees());
                if (random.Next(5) > 0)
                {
                    transaction.Commit(Durability.Flushed);
                    model = changed;
                }
            }

            AssertHolds(store, model);
        }

        using ReadTransaction reader = store.BeginRead();
        using var dump = new MemoryStream();
        StoreDump.Write(store, reader, dump);
        StoreCopy.Run(store, reader, "/data/copy.hdb", disk);
        StoreSalvage.Run("/data/copy.hdb", "/data/salvaged.hdb", disk);
        using var salvaged = Store.Open("/data/salvaged.hdb", new StoreOptions { Disk = disk });
        using var loaded = Store.Open("/data/loaded.hdb", new StoreOptions { Disk = disk });
        StoreDump.Load(loaded, new MemoryStream(dump.ToArray()));
        AssertHolds(salvaged, model);
        AssertHolds(loaded, model);
    }

    [Fact]
    public void DeleteTree_LeavesOlderReadersTheirState_AndEndsTheOpenedObjects()
    {
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        using Store store = StoreFixture.Open(disk);
        using (WriteTransaction transaction = store.BeginWrite())
        {
            TreeWriter users = transaction.OpenTree("users"u8);
            for (int i = 0; i < 3000; i++)
            {
                users.OpenTree(StoreFixture.Key(i)).Put("n"u8, StoreFixture.Key((int)users.NextSequence()));
            }

            users.OpenTree(StoreFixture.Key(7)).Put("m"u8, []);
            transaction.Commit(Durability.Flushed);
        }

        using ReadTransaction before = store.BeginRead();
        using (WriteTransaction transaction = store.BeginWrite())
        {
            TreeWriter child = transaction.OpenTree("users"u8).OpenTree(StoreFixture.Key(7));
            Assert.True(transaction.DeleteTree("users"u8));
            Assert.False(transaction.DeleteTree("users"u8));
            Assert.Equal(0, child.Count);
            Assert.Throws<InvalidOperationException>(() => child.Put("k"u8, []));
            Assert.Throws<InvalidOperationException>(() => child.OpenTree("k"u8));
            Assert.Equal(1UL, transaction.OpenTree("users"u8).NextSequence());
            transaction.Commit(Durability.Flushed);
        }

        using ReadTransaction after = store.BeginRead();
        Assert.True(before.TryOpenTree("users"u8, out TreeReader old));
        Assert.True(old.TryOpenTree(StoreFixture.Key(7), out TreeReader seventh));
        Assert.Equal((3000UL, 3000, 2), (old.Sequence, old.ListTrees().Count, seventh.Count));
        Assert.Equal(2, after.ListStoredTrees().Count);
        StoreFixture.AssertHealthy(store);
    }

    [Fact]
    public void BadNameOrFullSequence_IsRejected_AndTheTransactionGoesOn()
    {
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        using Store store = StoreFixture.Open(disk);
        using WriteTransaction transaction = store.BeginWrite();
        TreeWriter tree = transaction.OpenTree("t"u8);
        tree.Sequence = ulong.MaxValue;

        Assert.Throws<ArgumentOutOfRangeException>(() => tree.OpenTree([]));
        Assert.Throws<ArgumentOutOfRangeException>(() => tree.OpenTree(new byte[tree.KeyBytesMaximum - 20]));
        Assert.Throws<OverflowException>(() => tree.NextSequence());
        Assert.Equal(1UL, tree.OpenTree(new byte[tree.KeyBytesMaximum - 21]).NextSequence());
        transaction.Commit(Durability.Flushed);

        StoreFixture.AssertHealthy(store);
    }

    private static void Change(WriteTransaction transaction, Node root, Random random)
    {
        int top = random.Next(Names.Length);
        if (random.Next(40) == 0)
        {
            Assert.Equal(root.Children.Remove(top), transaction.DeleteTree(Names[top]));
            return;
        }

        TreeWriter tree = transaction.OpenTree(Names[top]);
        Node node = root.Child(top);
        foreach (int name in random.GetItems([0, 1, 2, 3, 4, 5], random.Next(3)))
        {
            tree = tree.OpenTree(Names[name]);
            node = node.Child(name);
        }

        int choice = random.Next(Names.Length);
        switch (random.Next(4))
        {
            case 0:
                Assert.Equal(node.Children.Remove(choice), tree.DeleteTree(Names[choice]));
                break;
            case 1:
                Assert.Equal(++node.Sequence, tree.NextSequence());
                break;
            default:
                for (int i = random.Next(60); i > 0; i--)
                {
                    tree.Put(StoreFixture.Key(node.Entries++), new byte[i == 50 ? 9000 : 150]);
                }

                break;
        }

        Assert.Equal(node.Names, tree.ListTrees());
    }

    private static void AssertHolds(Store store, Node model)
    {
        StoreFixture.AssertHealthy(store);
        using ReadTransaction reader = store.BeginRead();
        Assert.Equal(model.Names, reader.ListTrees());
        foreach ((int name, Node node) in model.Children)
        {
            Assert.True(reader.TryOpenTree(Names[name], out TreeReader tree));
            AssertHolds(tree, node);
        }
    }

    private static void AssertHolds(TreeReader tree, Node model)
    {
        Assert.Equal((model.Entries, model.Sequence), (tree.Count, tree.Sequence));
        Assert.Equal(model.Names, tree.ListTrees());
        for (int name = 0; name < Names.Length; name++)
        {
            Assert.Equal(
                model.Children.TryGetValue(name, out Node? node), tree.TryOpenTree(Names[name], out var child));
            if (node is not null)
            {
                AssertHolds(child, node);
            }
        }
    }

    private sealed class Node
    {
        public SortedDictionary<int, Node> Children { get; private init; } = [];

        public int Entries { get; set; }

        public ulong Sequence { get; set; }

        public IEnumerable<byte[]> Names => Children.Keys.Select(name => NestedTreeTests.Names[name]);

        public Node Child(int name) => Children[name] = Children.GetValueOrDefault(name) ?? new Node();

        public Node Clone() => new()
        {
            Children = new(Children.ToDictionary(child => child.Key, child => child.Value.Clone())),
            Entries = Entries,
            Sequence = Sequence,
        };
    }
}
