using System.Runtime.InteropServices;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Storage.Tests.Tree;

/// <summary>On Linux the memory after the page is unreadable, so a search that leaves the page ends the run.</summary>
public sealed unsafe partial class TieSearchTests : IDisposable
{
    private const int PageBytes = 4096;
    private const int GuardBytes = 1 << 16;

    private readonly byte* _guard = (byte*)NativeMemory.AlignedAlloc(2 * GuardBytes, GuardBytes) + GuardBytes;

    public TieSearchTests() => Assert.True(!OperatingSystem.IsLinux() || Protect(_guard, GuardBytes, 0) == 0);

    public void Dispose()
    {
        const int ReadWrite = 3;
        Assert.True(!OperatingSystem.IsLinux() || Protect(_guard, GuardBytes, ReadWrite) == 0);
        NativeMemory.AlignedFree(_guard - GuardBytes);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void LowerBound_KeysWithLongCommonPrefixes_AgreesWithASortedList(int level)
    {
        var order = Comparer<byte[]>.Create((left, right) => left.AsSpan().SequenceCompareTo(right));
        var editor = new NodeEditor(_guard - PageBytes, PageBytes);
        for (int seed = 0; seed < 300; seed++)
        {
            var random = new Random(seed);
            byte[] stem = seed % 3 == 0 ? new byte[50] : Bytes(random, 50);
            editor.Initialize(level, 2, 1);
            List<byte[]> keys = [[]];

            // The low half of a first child follows the heads, and looks like one more head of zeros.
            editor.TryInsert(0, [], (ulong)level << 32, [], null);
            for (int step = 0; step < 400; step++)
            {
                int shared = 1 + (seed % 5) + random.Next(seed % 46);
                byte[] key = [.. stem[..shared], .. Bytes(random, random.Next(5))];
                int expected = keys.BinarySearch(key, order);

                int slot = editor.Node.LowerBound(key, level, out bool found);

                Assert.Equal((seed, expected), (seed, found ? slot : ~slot));
                byte[] value = Bytes(random, level == 0 ? random.Next(4) : 0);
                if (!found && editor.TryInsert(slot, key, (ulong)value.Length, value, null))
                {
                    keys.Insert(slot, key);
                }
            }
        }
    }

    private static byte[] Bytes(Random random, int count) => random.GetItems<byte>([0, 1, 128, 255], count);

    [LibraryImport("libc", EntryPoint = "mprotect")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int Protect(byte* address, nuint length, int protection);
}
