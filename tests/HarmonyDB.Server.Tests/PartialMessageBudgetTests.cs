using System.IO.Pipelines;
using Google.Protobuf;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Rpc;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>Messages that come in part, late, or not at all.</summary>
public sealed class PartialMessageBudgetTests
{
    private const int TestTimeoutMilliseconds = 60_000;

    private static readonly PipeOptions Inline = new(
        readerScheduler: PipeScheduler.Inline, useSynchronizationContext: false);

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task S22_PartsOfMessages_AreBoundedForAllCallsTogether()
    {
        var arriving = new PartialMessageBudget(bytesMax: 1_000, Timeout.InfiniteTimeSpan);
        byte[] message = Frame(valueBytes: 800);
        var first = new Pipe(Inline);
        await first.Writer.WriteAsync(message.AsMemory(0, 600));
        var reading = Read(first, arriving).AsTask();

        var second = new Pipe(Inline);
        await second.Writer.WriteAsync(message.AsMemory(0, 600));
        var refused = await Assert.ThrowsAsync<GrpcStatusException>(async () => await Read(second, arriving));
        Assert.Equal(GrpcStatusCode.ResourceExhausted, refused.Status.Code);
        Assert.False(reading.IsCompleted);

        // What is here whole counts no more, nor does what was refused.
        await first.Writer.WriteAsync(message.AsMemory(600));
        Assert.Equal(800, (await reading)!.Value.Length);
        var third = new Pipe(Inline);
        await third.Writer.WriteAsync(message.AsMemory(0, 600));
        reading = Read(third, arriving).AsTask();
        Assert.False(reading.IsCompleted);
        await third.Writer.CompleteAsync(new IOException("The caller is gone."));
        await Assert.ThrowsAsync<IOException>(() => reading);

        // One alone may be larger.
        using var large = new PartialMessageBudget.Message(arriving, CancellationToken.None);
        large.Keep(5_000);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task S22_MessageOfAStreamThatStopsHalfway_EndsItsCall_AndOneThatHasNotBegunDoesNot()
    {
        var arriving = new PartialMessageBudget(bytesMax: 1_000, TimeSpan.FromMilliseconds(20));
        var silent = Read(new Pipe(Inline), arriving).AsTask();
        var halfway = new Pipe(Inline);
        await halfway.Writer.WriteAsync(Frame(valueBytes: 800).AsMemory(0, 600));
        var late = await Assert.ThrowsAsync<GrpcStatusException>(async () => await Read(halfway, arriving));
        Assert.Equal(GrpcStatusCode.DeadlineExceeded, late.Status.Code);
        Assert.False(silent.IsCompleted);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task S22_MessageThatDoesNotCome_EndsItsCall()
    {
        var pipe = new Pipe(Inline);
        await pipe.Writer.WriteAsync(Frame(valueBytes: 800).AsMemory(0, 7));
        var call = Call(pipe.Reader, new PartialMessageBudget(1_000, TimeSpan.FromMilliseconds(20)));
        var late = await Assert.ThrowsAsync<GrpcStatusException>(
            async () => await call.ReadOnlyMessageAsync(PutRequest.Parser));
        Assert.Equal(GrpcStatusCode.DeadlineExceeded, late.Status.Code);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task CallerIsGoneBeforeItsCallBegins_IsNoFault()
    {
        var pipe = new Pipe(Inline);
        await pipe.Writer.CompleteAsync(new IOException("The client reset the request stream."));
        var call = Call(pipe.Reader, new PartialMessageBudget(1_000, TimeSpan.FromMinutes(1)));
        var gone = await Assert.ThrowsAsync<GrpcStatusException>(
            async () => await call.ReadOnlyMessageAsync(PutRequest.Parser));
        Assert.Equal(GrpcStatus.CallerGone, gone.Status);
    }

    private static ValueTask<PutRequest?> Read(Pipe pipe, PartialMessageBudget arriving) =>
        new GrpcMessageReader(pipe.Reader, 10_000, arriving: arriving)
            .ReadAsync(PutRequest.Parser, CancellationToken.None);

    private static GrpcCall Call(PipeReader body, PartialMessageBudget arriving)
    {
        var http = new DefaultHttpContext();
        http.Features.Set<IRequestBodyPipeFeature>(new Body(body));
        return new GrpcCall(http, 10_000, arriving);
    }

    private static byte[] Frame(int valueBytes)
    {
        var frame = new System.Buffers.ArrayBufferWriter<byte>();
        GrpcFrame.Write(frame, new PutRequest { Value = ByteString.CopyFrom(new byte[valueBytes]) });
        return frame.WrittenSpan.ToArray();
    }

    private sealed record Body(PipeReader Reader) : IRequestBodyPipeFeature;
}
