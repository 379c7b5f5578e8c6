using HarmonyDB.Hosting;
using Microsoft.Extensions.Time.Testing;

namespace HarmonyDB.Collections.Tests;

/// <summary>Bursts of reminders in simulated time.</summary>
public sealed class ReplyWindowTests
{
    [Theory]
    [InlineData(1, 100, true, 0, 205)]
    [InlineData(3, 100, true, 0, 205)]
    [InlineData(3, 100, true, 30, 205)]
    [InlineData(10, 100, true, 0, 205)]
    [InlineData(3, 1000, true, 0, 2050)]
    [InlineData(1, 5000, false, 0, 70)]
    public void Burst_DrainsAtTheReceiversPace_WithoutATimeout(
        int nodes, int milliseconds, bool isSerial, int secondsBetweenStarts, int maxSeconds)
    {
        const int Step = 50;
        var time = new FakeTimeProvider();
        ReplyWindow[] windows =
            [.. Enumerable.Range(0, nodes).Select(_ => new ReplyWindow(256, TimeSpan.FromSeconds(10), time))];
        int[] running = new int[nodes];
        Queue<(int Node, LinkedListNode<(long, long)> Entry, int Ends)> mailbox = [];
        for (int now = 0, ends = 0, left = 2000; left + mailbox.Count > 0; now += Step)
        {
            while (mailbox.TryPeek(out var head) && head.Ends <= now)
            {
                Assert.True(windows[head.Node].TimeLeft(head.Entry) > TimeSpan.Zero, $"A timeout before {now} ms.");
                windows[head.Node].Remove(mailbox.Dequeue().Entry, hasReply: true, running[head.Node]--);
            }

            for (int node = 0; node < nodes && now >= node * secondsBetweenStarts * 1000; node++)
            {
                for (; left > 0 && running[node] < windows[node].CurrentSize(); left--, running[node]++)
                {
                    ends = (isSerial ? Math.Max(now, ends) : now) + milliseconds;
                    mailbox.Enqueue((node, windows[node].Add(), ends));
                }
            }

            Assert.InRange(now, 0, maxSeconds * 1000);
            time.Advance(TimeSpan.FromMilliseconds(Step));
        }
    }
}
