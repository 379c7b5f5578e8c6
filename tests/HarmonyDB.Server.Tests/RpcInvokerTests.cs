using Google.Protobuf;
using HarmonyDB.Server.Connections;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Rpc;
using HarmonyDB.Testing;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace HarmonyDB.Server.Tests;

public sealed class RpcInvokerTests
{
    private const string Path = "/etcdserverpb.Watch/Watch";
    private readonly RequestPacer _pacer = new(1, TimeProvider.System, () => 0);

    [Fact]
    public async Task Requirement_IsLostWhenTheStreamHasJustEnded_WhoeverTellsItNoticesNothing()
    {
        var requirement = new Requirement();
        var methods = new RpcMethodTable(
            RpcReflection.Descriptor.Services,
            [new StreamingMethod<WatchRequest, WatchResponse>(Path, WatchRequest.Parser, _ => Task.CompletedTask)]);
        var invoker = new RpcInvoker(
            methods, _ => null, new RpcLimits(1024, 1, 1, TimeSpan.FromMinutes(1), 1024), _pacer, requirement, default,
            NullLogger.Instance);
        var call = new Call();
        await invoker.RespondAsync(call, Path);
        Assert.Equal(GrpcStatus.Ok, call.End);

        // Other listeners are notified after it.
        requirement.OnUnmet!(new GrpcStatus(GrpcStatusCode.Unavailable, "It is lost."));
    }

    [Fact]
    public async Task Requirement_OfACallThatWaits_IsThatOfOneThatLasts()
    {
        var requirement = new Requirement();
        var method = new WaitingMethod<PutRequest, PutResponse>(
            "/etcdserverpb.KV/Put", PutRequest.Parser, (_, _) => Task.FromResult(new PutResponse()));
        var invoker = new RpcInvoker(
            new RpcMethodTable(RpcReflection.Descriptor.Services, [method]), _ => null,
            new RpcLimits(1024, 1, 1, TimeSpan.FromMinutes(1), 1024), _pacer, requirement, default,
            NullLogger.Instance);
        var call = new Call { Message = new TaskCompletionSource<IMessage>() };
        call.Message.SetResult(new PutRequest());
        await invoker.RespondAsync(call, method.Path);
        Assert.True(requirement.IsOfLasting);
    }

    [Fact]
    public async Task ServerStops_StreamEndsWithEtcdsWordsForIt()
    {
        using var stopping = new CancellationTokenSource();
        var never = new TaskCompletionSource();
        var method = new StreamingMethod<WatchRequest, WatchResponse>(
            Path, WatchRequest.Parser, stream => never.Task.WaitAsync(stream.Cancellation));
        var invoker = new RpcInvoker(
            new RpcMethodTable(RpcReflection.Descriptor.Services, [method]), _ => null,
            new RpcLimits(1024, 1, 1, TimeSpan.FromMinutes(1), 1024), _pacer, new Requirement(), stopping.Token,
            NullLogger.Instance);
        var call = new Call();
        var answer = invoker.RespondAsync(call, Path);
        Assert.False(answer.IsCompleted);
        await stopping.CancelAsync();
        await answer.WaitAsync(TimeSpan.FromSeconds(30));
        Assert.Equal(new GrpcStatus(GrpcStatusCode.Unavailable, "etcdserver: server stopped"), call.End);
    }

    [Fact]
    public async Task DeadlinePassesWhileTheServerStops_NobodyIsToldThatNothingWasWritten()
    {
        var method = new UnaryMethod<PutRequest, PutResponse>(
            "/etcdserverpb.KV/Put", PutRequest.Parser, async (_, cancellation) =>
            {
                await Task.Delay(Timeout.Infinite, cancellation);
                return new PutResponse();
            });
        var invoker = new RpcInvoker(
            new RpcMethodTable(RpcReflection.Descriptor.Services, [method]), _ => null,
            new RpcLimits(1024, 1, 1, TimeSpan.FromMinutes(1), 1024), _pacer, new Requirement(),
            new CancellationToken(canceled: true), NullLogger.Instance);
        var call = new Call { Message = new TaskCompletionSource<IMessage>(), Timeout = "10m" };
        call.Message.SetResult(new PutRequest());
        await invoker.RespondAsync(call, method.Path).WaitAsync(TimeSpan.FromSeconds(30));
        Assert.Equal(GrpcStatusCode.DeadlineExceeded, call.End!.Value.Code);
    }

    [Fact]
    public async Task CallerGoes_BodyFailsBeforeTheRequestIsCancelled_IsNoFault()
    {
        using var log = new RecordingLogger();
        var method = new StreamingMethod<WatchRequest, WatchResponse>(
            Path, WatchRequest.Parser, async stream => await stream.ReadAsync());
        var invoker = new RpcInvoker(
            new RpcMethodTable(RpcReflection.Descriptor.Services, [method]), _ => null,
            new RpcLimits(1024, 1, 1, TimeSpan.FromMinutes(1), 1024), _pacer, new Requirement(), default,
            log.CreateLogger(""));
        var call = new Call { Failure = new IOException("The request stream was aborted.") };
        await invoker.RespondAsync(call, Path);
        Assert.Equal(GrpcStatusCode.Cancelled, call.End!.Value.Code);
        Assert.Empty(log.Lines);
    }

    [Fact]
    public async Task UnaryCall_CountsWhileItIsWorkedOnAlone()
    {
        var answer = new TaskCompletionSource<PutResponse>();
        var method = new UnaryMethod<PutRequest, PutResponse>(
            "/etcdserverpb.KV/Put", PutRequest.Parser, (_, _) => answer.Task);
        var invoker = new RpcInvoker(
            new RpcMethodTable(RpcReflection.Descriptor.Services, [method]), _ => null,
            new RpcLimits(1024, 1, 1, TimeSpan.FromMinutes(1), 1024), _pacer, new Requirement(), default,
            NullLogger.Instance);
        var call = new Call { Message = new TaskCompletionSource<IMessage>() };
        var ended = invoker.RespondAsync(call, method.Path);
        Assert.False(_pacer.IsToWait(), "Its message is not here yet.");
        call.Message.SetResult(new PutRequest());
        Assert.True(_pacer.IsToWait());
        answer.SetException(new GrpcStatusException(GrpcStatusCode.Aborted, "It fails."));
        await ended.WaitAsync(TimeSpan.FromSeconds(30));
        Assert.False(_pacer.IsToWait());
    }

    private sealed class Requirement : CallRequirement, IDisposable
    {
        public Action<GrpcStatus>? OnUnmet { get; private set; }

        public bool IsOfLasting { get; private set; }

        public override bool IsAskedFor(RpcCall call) => true;

        public override Task ThrowIfUnmetAsync(bool isLongLived, CancellationToken cancellationToken)
        {
            IsOfLasting = isLongLived;
            return Task.CompletedTask;
        }

        public override IDisposable Watch(Action<GrpcStatus> onUnmet)
        {
            OnUnmet = onUnmet;
            return this;
        }

        public void Dispose()
        {
        }
    }

    private sealed class Call()
        : RpcCall(new DefaultHttpContext(), new PartialMessageBudget(1024, System.Threading.Timeout.InfiniteTimeSpan))
    {
        public GrpcStatus? End { get; private set; }

        public TaskCompletionSource<IMessage>? Message { get; init; }

        public Exception? Failure { get; init; }

        public string? Timeout { get; init; }

        public override string? Header(string name) => name == GrpcTimeout.Header ? Timeout : null;

        protected override ValueTask<TMessage?> ReadNextAsync<TMessage>(
            MessageParser<TMessage> parser, CancellationToken cancellationToken)
            where TMessage : class => Failure is null ? default : ValueTask.FromException<TMessage?>(Failure);

        public override async ValueTask<TMessage> ReadOnlyMessageAsync<TMessage>(MessageParser<TMessage> parser) =>
            (TMessage)await Message!.Task;

        public override ValueTask StartAsync() => default;

        public override void Write(IMessage message)
        {
        }

        public override ValueTask FlushAsync() => default;

        protected override ValueTask BeginAsync(PiecewiseMessage message) => default;

        protected override ValueTask WriteAsync(PiecewiseMessage message, Func<ValueTask> afterValue) => default;

        public override void Abort()
        {
        }

        public override ValueTask EndAsync(GrpcStatus status)
        {
            End = status;
            return default;
        }
    }
}
