using System.Text;
using HarmonyDB.Cli.Output;
using Xunit;

namespace HarmonyDB.Cli.Tests;

public sealed class QueuedOutputTests
{
    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(30);

    [Fact]
    public void Write_WhileTheOutputIsBlocked_KeepsWhatFitsAndCountsTheRest()
    {
        var written = new StringBuilder();
        using var entered = new ManualResetEventSlim();
        using var unblocked = new ManualResetEventSlim();
        using var output = new QueuedOutput(bytes =>
        {
            entered.Set();
            unblocked.Wait();
            written.Append(Encoding.UTF8.GetString(bytes));
        })
        { NewLine = "\n" };
        string line = new('x', (QueuedOutput.MaxQueuedCharacters / 4) - 1);

        output.WriteLine("first");
        Assert.True(entered.Wait(WaitLimit));
        for (int i = 0; i < 10; i++)
        {
            output.WriteLine(line);
        }

        Assert.False(output.Drain(TimeSpan.Zero));
        unblocked.Set();
        Assert.True(output.Drain(WaitLimit));
        Assert.Equal(
            ["first", line, line, line, line, "[WARNING] 6 lines were dropped because this output was blocked.", ""],
            written.ToString().Split('\n'));
    }
}
