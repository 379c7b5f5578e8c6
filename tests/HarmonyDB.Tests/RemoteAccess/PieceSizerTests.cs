using HarmonyDB.RemoteAccess;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace HarmonyDB.Tests.RemoteAccess;

public sealed class PieceSizerTests
{
    // A load of 4 MB on a link with one queue. Other calls wait for as long as that queue is.
    [Theory]
    [InlineData(0.4, 1, 0.15)]
    [InlineData(2, 20, 0.1)]
    [InlineData(8, 100, 0.25)]
    [InlineData(100, 2, 0.06)]
    public void Load_UsesItsLink_AndKeepsItsQueueShort(
        double megabits, int roundTripMilliseconds, double maxQueueSeconds)
    {
        const int LoadBytes = 4_000_000;
        var time = new FakeTimeProvider();
        var sizer = new PieceSizer(time);
        var credits = new Queue<double>();
        double now = 0;
        double linkFreeAt = 0;
        double longestQueue = 0;
        for (int left = LoadBytes, sent = 0; left > 0; sent++)
        {
            if (sent >= FrameBatch.Window && sent % (FrameBatch.Window / 2) == 0)
            {
                double creditAt = credits.Dequeue();
                time.Advance(TimeSpan.FromSeconds(creditAt - now));
                now = creditAt;
                sizer.Acknowledge(FrameBatch.Window / 2);
            }

            int bytes = sizer.Take(left);
            left -= bytes;
            linkFreeAt = Math.Max(linkFreeAt, now) + (bytes * 8 / (megabits * 1e6));
            longestQueue = Math.Max(longestQueue, linkFreeAt - now);
            if ((sent + 1) % (FrameBatch.Window / 2) == 0)
            {
                credits.Enqueue(linkFreeAt + (roundTripMilliseconds / 1000.0));
            }
        }

        Assert.InRange(longestQueue, 0, maxQueueSeconds);
        Assert.InRange(linkFreeAt, 0, 2 * LoadBytes * 8 / (megabits * 1e6));
    }

    // The link is fast, but busy CPUs delay most credit, or all of it.
    [Theory]
    [InlineData(1, 200)]
    [InlineData(50, 300)]
    [InlineData(100, 100)]
    public void Feed_ToABusyCaller_KeepsLargePieces(int leastMilliseconds, int mostMilliseconds)
    {
        var time = new FakeTimeProvider();
        var sizer = new PieceSizer(time);
        var random = new Random(1);
        long bytes = 0;
        Exchange(1);
        long began = time.GetTimestamp();
        while (time.GetElapsedTime(began) < TimeSpan.FromSeconds(60))
        {
            Exchange(random.Next(leastMilliseconds, mostMilliseconds));
        }

        // The smallest pieces carry 40 kB a second at most.
        Assert.InRange(bytes / 60, 300_000, long.MaxValue);

        void Exchange(int milliseconds)
        {
            bytes += Enumerable.Range(0, FrameBatch.Window).Sum(_ => sizer.Take(int.MaxValue));
            time.Advance(TimeSpan.FromMilliseconds(milliseconds));
            sizer.Acknowledge(FrameBatch.Window / 2);
            sizer.Acknowledge(FrameBatch.Window / 2);
        }
    }
}
