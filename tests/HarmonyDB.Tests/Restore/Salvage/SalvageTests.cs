using System.Text;
using HarmonyDB.DataFolder;
using HarmonyDB.Raft;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tools;
using HarmonyDB.Storage.Tree;
using Xunit;
using Xunit.Abstractions;
using static HarmonyDB.Tests.DataFolder.SalvageFixture;

namespace HarmonyDB.Tests.DataFolder;

/// <summary>Each <see cref="SalvageFixture.Salvage"/> asserts that what is not listed equals the original.</summary>
[Trait("Speed", "Slow")]
public sealed class SalvageTests(ITestOutputHelper output)
{
    private static readonly string[] Dispensable =
    [
        "branch", "trees", "history", "history-fragments", "deleted", "lease-keys", "stream-names", "stream-index",
        "stream-tags", "stream-garbage", "stream-holds",
    ];

    public static TheoryData<int> Seeds => new(Enumerable.Range(
        1, int.TryParse(Environment.GetEnvironmentVariable("HARMONY_SALVAGE_SEEDS"), out int count) ? count : 2));

    [Theory]
    [MemberData(nameof(Seeds))]
    public void EachPage_Damaged_LosesOnlyWhatIsListed(int seed)
    {
        using var member = new SalvageFixture(seed);
        Dictionary<long, string> nodes = NodesOf(member);
        Assert.InRange(nodes.Values.Distinct().Count(), 28, 29);

        foreach (long page in WrittenPages(member))
        {
            string tree = nodes.GetValueOrDefault(page, "");
            output.WriteLine($"page {page} {tree}");
            Damage(member.StorePath, page * PageBytes);
            SalvageLoss[] losses = [.. member.Salvage().Losses.Where(loss => loss.Kind != SalvageLossKind.History)];
            Damage(member.StorePath, page * PageBytes);

            Assert.Empty(page < 2 || Dispensable.Contains(tree) ? losses : []);
            Assert.DoesNotContain(losses, loss => loss.Description is "any key" or "any stream of any journal");
        }
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void SeveralPages_Damaged_LoseOnlyWhatIsListed(int seed)
    {
        using var member = new SalvageFixture(seed);
        var random = new Random(seed);
        long[] pages = WrittenPages(member);
        for (int round = 0; round < 30; round++)
        {
            random.Shuffle(pages);
            long[] damaged = pages[..(2 + round)];
            output.WriteLine($"pages {string.Join(' ', damaged)}");
            Array.ForEach(damaged, page => Damage(member.StorePath, page * PageBytes));
            member.Salvage();
            Array.ForEach(damaged, page => Damage(member.StorePath, page * PageBytes));
        }
    }

    [Fact]
    public void Store_CutShort_LosesOnlyWhatIsListed()
    {
        using var member = new SalvageFixture();
        byte[] file = File.ReadAllBytes(member.StorePath);
        for (int length = 0; length < NodesOf(member).Keys.Max() * PageBytes; length += 40_000)
        {
            File.WriteAllBytes(member.StorePath, file[..length]);
            Assert.NotEmpty(member.Salvage().Losses);
            File.WriteAllBytes(member.StorePath, file);
        }
    }

    [Fact]
    public void CurrentValue_ThatTheHistoryHas_ComesBack()
    {
        using var member = new SalvageFixture();
        byte[] file = File.ReadAllBytes(member.StorePath);
        byte[] value = Encoding.ASCII.GetBytes(new string('r', 7800));

        int[] lost = [.. new[] { file.AsSpan().IndexOf(value), file.AsSpan().LastIndexOf(value) }.Select(offset =>
        {
            File.WriteAllBytes(member.StorePath, file);
            Damage(member.StorePath, offset, 1);
            return member.Salvage().Losses.Count;
        })];

        // The other copy is the history's, whose loss is listed.
        Assert.Equal([0, 1], lost.Order());
    }

    [Fact]
    public void Page_ThatOnlyTheNewerCheckpointHas_LosesNothing()
    {
        using var member = new SalvageFixture(checkpointsAgain: true);
        DamageLeaves(member, "system");

        Assert.Empty(member.Salvage().Losses);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(128, true)]
    public void BothMetaPages_Damaged_ListEverythingUnlessOneBitHasFlipped(int bytes, bool listsAll)
    {
        using var member = new SalvageFixture();
        long keys = member.Salvage().Member.Content.Keys;
        Damage(member.StorePath, 40, bytes, mask: 1);
        Damage(member.StorePath, PageBytes + 40, bytes, mask: 1);

        SalvagedMember result = member.Salvage();

        // A commit whose guard is in doubt is applied, and listed. One of them had failed.
        Assert.Equal((keys + (listsAll ? 1 : 0), listsAll), (result.Member.Content.Keys, ListsAll(result)));
    }

    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    public void WrongContent_UnderAValidChecksum_ListsEverything(int count)
    {
        using var member = new SalvageFixture();
        using (Store store = Store.Open(member.StorePath, new()))
        {
            using (WriteTransaction write = store.BeginWrite())
            {
                // Two keys of revision 9, one of a future revision, and one that cannot be parsed.
                byte[][] records = [[0, 9, 0, 1, 0], [0, 9, 0, 1, 0], [0, 9, 0xff, 0x7f, 1, 0], [9]];
                foreach ((int key, byte[] record) in records.Take(count).Index())
                {
                    write.OpenTree("latest"u8).Put([(byte)'w', (byte)key], record);
                }

                write.Commit(Durability.Flushed);
            }

            store.MakeRoom();
        }

        Assert.True(ListsAll(member.Salvage()));
    }

    [Theory]
    [InlineData("corrupt identity", false)]
    [InlineData("no identity", false)]
    [InlineData("mark", false)]
    [InlineData("headers", false)]
    [InlineData("headers", true)]
    [InlineData("applied entries", true)]
    [InlineData("no store", true)]
    public void Damage_ToWhatIsNotNeeded_LosesNothing(string damage, bool keepsLog)
    {
        using var member = new SalvageFixture(keepsLog: keepsLog);
        string identity = Path.Combine(member.Source, "identity");
        Action cause = damage switch
        {
            "corrupt identity" => () => Damage(identity, 20, 1),
            "no identity" => () => File.Delete(identity),
            "mark" => () => File.WriteAllText(Path.Combine(member.Source, "store.damaged"), ""),
            "headers" => () => Array.ForEach(member.Segments, path => Damage(path, 0)),
            "applied entries" => () => Damage(member.Segments[0], 3 * PageBytes),
            _ => () => File.Delete(member.StorePath),
        };
        cause();

        SalvagedMember result = member.Salvage();

        Assert.Empty(result.Losses);
        Assert.Equal(("n1", "127.0.0.1:4053"), (result.Member.Name, result.Member.Before.RaftAddress));
    }

    [Fact]
    public void Log_DamagedAfterTheCheckpoint_IsAppliedAroundTheDamage()
    {
        using var member = new SalvageFixture();
        string segment = Assert.Single(member.Segments);
        int last = File.ReadAllBytes(segment).AsSpan().LastIndexOf("last"u8);
        for (int offset = last; offset >= PageBytes; offset -= 601)
        {
            Damage(segment, offset, 100);
            Assert.True(ListsAll(member.Salvage(hasLastWrite: offset != last)));
            Damage(segment, offset, 100);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void StoreOrLog_Missing_LeavesWhatTheOtherHas(bool hasLog)
    {
        using var member = new SalvageFixture();
        File.Delete(hasLog ? member.StorePath : member.Segments.Single());

        Assert.True(ListsAll(member.Salvage(hasLastWrite: hasLog)));
    }

    [Fact]
    public void Entry_ThatALeaderHasReplaced_IsNotAppliedUnnoticed()
    {
        using var member = new SalvageFixture();
        using (SegmentedLog log = member.OpenLog(member.Identity))
        {
            ulong next = log.LastIndex + 1;
            log.Append(null, [new(next, 1, (byte)EntryKind.Command, "\n\t\n\a\n\u0005stale"u8.ToArray())]);
            log.Append(new(2, 0, next - 1), [new(next, 2, 1, "replacement"u8.ToArray()), new(next + 1, 2, 1, default)]);
        }

        Assert.Empty(member.Salvage().Losses);
        string segment = member.Segments.Single();
        Damage(segment, File.ReadAllBytes(segment).AsSpan().IndexOf("replacement"u8) - 64, 64);
        Assert.True(ListsAll(member.Salvage()));
    }

    [Fact]
    public void Quarantine_WithSeveralGenerations_GivesTheNewestByItsIds()
    {
        using var member = new SalvageFixture(keepsLog: true);
        string quarantine = Directory.CreateDirectory(Path.Combine(member.Source, "quarantine")).FullName;
        Damage(member.Segments[0], 0, 3 * PageBytes);
        string[] expected = [Move(member.StorePath, 1), .. member.Segments.Select(path => Move(path, 2))];
        Move(Path.Combine(member.Source, "identity"), 3);

        // A rejoin that has got little before its own quarantine, and one that has got nothing.
        Rejoin([new(1, 1, 1, default)]);
        Move(member.StorePath, 2);
        Move(member.Segments.Single(), 1);
        Rejoin([]);
        SalvagedMember result = member.Salvage();

        Assert.Empty(result.Losses);
        Assert.Equal(expected, result.Files);

        string Move(string path, int number)
        {
            string moved = Path.Combine(quarantine, $"{number}-{Path.GetFileName(path)}");
            File.Move(path, moved);
            return moved;
        }

        void Rejoin(LogEntry[] entries)
        {
            var identity = new StoredIdentity("n1", Guid.NewGuid(), 0, 0) { Replaces = (7, 1) };
            IdentityFile.Write(member.Disk, member.Source, identity);
            Store.Open(member.StorePath, new() { StoreId = identity.BirthId }).Dispose();
            using SegmentedLog log = member.OpenLog(identity);
            log.Append(new(5, 0, 0), entries);
        }
    }

    [Theory]
    [InlineData("auth", "--allow-auth-off")]
    [InlineData("system", "--raft-address")]
    public void Loss_ThatNeedsTheOperator_NamesTheOptionAndLeavesNothing(string tree, string option)
    {
        using var member = new SalvageFixture();
        DamageLeaves(member, tree);

        var refusal = Assert.Throws<ArgumentException>(
            () => DataDirectoryRecovery.Salvage(member.Source, member.Target));

        Assert.Contains(option, refusal.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(member.Target));
    }

    [Fact]
    public void WrongDirectories_AndACancellation_LeaveNothing()
    {
        using var member = new SalvageFixture();
        using var stop = new CancellationTokenSource();

        Assert.Throws<DataFolderException>(() => DataDirectoryRecovery.Salvage(member.Source, member.Source));
        Assert.Throws<DataFolderException>(() => DataDirectoryRecovery.Salvage(member.Source + "x", member.Target));
        Assert.Throws<OperationCanceledException>(() => DataDirectoryRecovery.Salvage(
            member.Source, member.Target, new() { Progress = _ => stop.Cancel() }, false, stop.Token));
        using (member.Disk.Lock(Path.Combine(member.Source, "lock")))
        {
            Assert.Throws<FileLockedException>(() => DataDirectoryRecovery.Salvage(member.Source, member.Target));
        }

        Assert.False(Directory.Exists(member.Target));
        Assert.Empty(member.Salvage().Losses);
    }

    [Fact]
    public void RangeSet_BeyondItsBound_StillCoversEveryKey()
    {
        var set = new RangeSet(maxBytes: 2000);
        byte[][] keys = [.. Enumerable.Range(0, 500).Select(i => BitConverter.GetBytes(i * 7919))];

        Array.ForEach(keys, key => set.Add(RangeSet.Key(key)));

        Assert.All(keys, key => Assert.True(set.Contains(key)));
        Assert.InRange(set.Ranges.Count(), 2, 15);
    }

    private static bool ListsAll(SalvagedMember result) => result.Losses.Any(loss => loss.Description == "any key");

    private static long[] WrittenPages(SalvageFixture member) =>
    [
        .. File.ReadAllBytes(member.StorePath).Chunk(PageBytes).Index()
            .Where(page => page.Item.AsSpan().ContainsAnyExcept((byte)0)).Select(page => (long)page.Index),
    ];

    private static void DamageLeaves(SalvageFixture member, string tree) => NodesOf(member)
        .Where(node => node.Value == tree).ToList().ForEach(node => Damage(member.StorePath, node.Key * PageBytes));

    // The tree of each leaf. The roots above leaves are "branch".
    private static Dictionary<long, string> NodesOf(SalvageFixture member)
    {
        using SalvageSource source = SalvageSource.TryOpen(member.StorePath, member.Disk)!;
        Dictionary<long, string> nodes = new() { [(long)source.Meta!.Root] = "trees" };
        foreach ((byte[] name, TreeRecord tree) in SalvageTrees.Find(source, null, default).States[0].Trees)
        {
            nodes[(long)tree.Root] = "branch";
            SalvageWalk.Run(source, tree.Root, source.Meta.TxId).Leaves
                .ForEach(leaf => nodes[(long)leaf] = Encoding.UTF8.GetString(name));
        }

        return nodes;
    }
}
