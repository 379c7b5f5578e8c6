using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Replication;

/// <summary>The window on a modelled link: a queue that drains at a fixed rate, and a delay.</summary>
public sealed class SnapshotWindowTests
{
    private const double Seconds = 10;

    [Theory]
    [InlineData(1, 1.25, 1.2)]
    [InlineData(1, 12.5, 12)]
    [InlineData(80, 1.25, 1.2)]
    [InlineData(80, 12.5, 11.5)]
    [InlineData(80, 1000, 45)]
    [InlineData(120, 1000, 30)]
    [InlineData(250, 5, 4)]
    public void Window_FillsTheLink_AndItsQueueStaysShort(int roundTripMilliseconds, double megabytes, double expected)
    {
        (double rate, double wait) = Transfer(roundTripMilliseconds / 1e3, _ => megabytes * 1e6, measuredFrom: 0);

        Assert.InRange(rate / 1e6, expected, megabytes * 1.01);
        Assert.InRange(wait, 0, Math.Max(0.12, SnapshotWindow.MinBytes / (megabytes * 0.99e6)));
    }

    [Fact]
    public void Window_LinkSlowsDown_Shrinks() =>
        Assert.InRange(Transfer(0.08, now => now < 3 ? 100e6 : 10e6, measuredFrom: 4).LongestWait, 0, 0.12);

    // Times are in seconds. The wait is that of a heartbeat that is sent just after a chunk.
    private static (double BytesPerSecond, double LongestWait) Transfer(
        double roundTrip, Func<double, double> bytesPerSecond, double measuredFrom)
    {
        var window = new SnapshotWindow();
        byte[] data = new byte[SnapshotWindow.ChunkBytes];
        var acknowledgements = new Queue<(double At, long Bytes)>();
        double now = 0;
        double idleAt = 0;
        double longestWait = 0;
        while (now < Seconds)
        {
            for (int count = window.RequestChunks(); count > 0; count--)
            {
                window.Add(data, isLast: false);
            }

            while (window.TryTakeNext(TimeSpan.FromSeconds(now), out SnapshotWindow.Chunk chunk))
            {
                idleAt = Math.Max(idleAt, now) + (data.Length / bytesPerSecond(now));
                longestWait = now < measuredFrom ? 0 : Math.Max(longestWait, idleAt - now);
                acknowledgements.Enqueue((idleAt + roundTrip, chunk.Offset + data.Length));
            }

            (now, long bytes) = acknowledgements.Dequeue();
            window.Acknowledge(bytes, SnapshotWindow.MaxBytes, TimeSpan.FromSeconds(now));
        }

        return (window.AcknowledgedBytes / now, longestWait);
    }
}
