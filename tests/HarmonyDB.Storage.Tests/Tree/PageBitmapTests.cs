using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Storage.Tests.Tree;

public sealed class PageBitmapTests
{
    [Fact]
    public void TryTakeRun_RandomPages_TakesTheLowestRunBeforeTheLimit()
    {
        for (int seed = 1; seed <= 50; seed++)
        {
            var random = new Random(seed);
            int pageCount = random.Next(1, 1000);
            var bitmap = new PageBitmap();
            bool[] pages = new bool[pageCount];
            int rarity = random.Next(2, 100);
            for (int step = 0; step < 300; step++)
            {
                if (step % 50 == 0)
                {
                    for (int page = 0; page < pageCount; page++)
                    {
                        pages[page] |= random.Next(rarity) > 0 && bitmap.Add((ulong)page);
                    }
                }

                int length = random.Next(1, random.Next(2) == 0 ? 8 : 200);
                int limit = random.Next(2) == 0 ? pageCount : random.Next(1, pageCount + 1);
                int expected = FindRun(pages.AsSpan(0, limit), length);
                bool isTaken = bitmap.TryTakeRun(
                    length, limit == pageCount ? ulong.MaxValue : (ulong)limit, out ulong first);
                Assert.True(
                    isTaken ? expected == (int)first : expected < 0,
                    $"Seed {seed}, step {step}: {length} before {limit}.");
                pages.AsSpan(Math.Max(expected, 0), isTaken ? length : 0).Clear();
            }

            Assert.Equal(pages.Count(static isThere => isThere), bitmap.Count);
        }
    }

    // As when many large values are to be moved, and between all others there are only single free pages.
    [Fact]
    public void TryTakeRun_NoRunIsLongEnough_LooksAtEachWordOnceForALength()
    {
        const int PageCount = 1 << 20;
        var bitmap = new PageBitmap();
        for (ulong page = 0; page < PageCount; page += 2)
        {
            bitmap.Add(page);
        }

        for (ulong limit = 1; limit < PageCount; limit += 100)
        {
            Assert.False(bitmap.TryTakeRun(2, limit, out _));
            Assert.False(bitmap.TryTakeRun(70, PageCount - limit, out _));
        }

        Assert.InRange(bitmap.SearchedWordCount, PageCount / 64, 3 * PageCount / 64);
        bitmap.Add(1);
        Assert.True(bitmap.TryTakeRun(3, 3, out ulong first));
        Assert.Equal(0ul, first);
    }

    private static int FindRun(ReadOnlySpan<bool> pages, int length)
    {
        int run = 0;
        for (int page = 0; page < pages.Length; page++)
        {
            run = pages[page] ? run + 1 : 0;
            if (run == length)
            {
                return page + 1 - length;
            }
        }

        return -1;
    }
}
