using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using HarmonyDB.Server.Connections;
using Microsoft.AspNetCore.Connections;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>What clear text on a port with TLS may cost before it is refused.</summary>
public sealed class ClearTextRefusalTests
{
    [Fact]
    public async Task S4_MuchThatIsNoRequest_IsAnsweredWithoutWaitingForMore()
    {
        var input = new Pipe();
        var output = new Pipe();
        var connection = new DefaultConnectionContext(
            "1", new Ends(input.Reader, output.Writer), new Ends(output.Reader, input.Writer));
        await input.Writer.WriteAsync((byte[])[.. "PRI"u8, .. new byte[8192]]);

        // All of it is there already, so whatever does not wait is done when this returns.
        var refusal = new ClearTextRefusal(_ => Task.CompletedTask, Timeout.InfiniteTimeSpan)
            .OnConnectionAsync(connection);
        Assert.True(output.Reader.TryRead(out var answer));
        Assert.Contains(
            "this port speaks TLS", Encoding.ASCII.GetString(answer.Buffer.ToArray()), StringComparison.Ordinal);

        await input.Writer.CompleteAsync();
        await refusal;
    }

    private sealed record Ends(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
