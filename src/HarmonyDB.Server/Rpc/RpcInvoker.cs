using HarmonyDB.Requests;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Connections;
using HarmonyDB.Server.Grpc;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Server.Rpc;

/// <summary>
/// Invokes a call's method, in any wire format: applies the deadline and the limits, and turns the outcome into a
/// status.
/// </summary>
internal sealed partial class RpcInvoker
{
    private static readonly GrpcStatus Stopped = new(GrpcStatusCode.Unavailable, "etcdserver: server stopped");

    // A smaller response is sent with the end of its call, which saves a flush.
    private const long FlushedFromBytes = 8 * 1024;

    private readonly Func<Exception, GrpcStatus?> _toStatus;
    private readonly RpcLimits _limits;
    private readonly RequestPacer _pacer;
    private readonly CallRequirement _requirement;
    private readonly CancellationToken _stopping;
    private readonly ILogger _logger;
    private int _calls;
    private int _streams;

    /// <param name="methods">The methods served.</param>
    /// <param name="toStatus">The status for an exception that is part of the contract; null for any other.</param>
    /// <param name="limits">The server's limits.</param>
    /// <param name="pacer">Counts the calls in progress.</param>
    /// <param name="requirement">The condition that callers may require for the length of a call.</param>
    /// <param name="stopping">
    /// Cancelled when the server stops. Long-lived calls then end, and new ones are rejected.
    /// </param>
    /// <param name="logger">Logs faults only.</param>
    public RpcInvoker(
        RpcMethodTable methods,
        Func<Exception, GrpcStatus?> toStatus,
        RpcLimits limits,
        RequestPacer pacer,
        CallRequirement requirement,
        CancellationToken stopping,
        ILogger logger)
    {
        Methods = methods;
        Gate = methods.Gate;
        Metrics = new RpcMetrics(methods.Declared);
        _toStatus = toStatus;
        _limits = limits;
        Arriving = new PartialMessageBudget(
            limits.ArrivingBytesMax, limits.SendTimeout + SendTimeout.TimeFor(limits.MessageBytesMax));
        _pacer = pacer;
        _requirement = requirement;
        _stopping = stopping;
        _logger = logger;
    }

    /// <summary>The methods served.</summary>
    public RpcMethodTable Methods { get; }

    /// <summary>Counts the calls.</summary>
    public RpcMetrics Metrics { get; }

    /// <summary>Admits each call; null if all are. Default: that of the methods.</summary>
    public CallGate? Gate { get; init; }

    /// <summary>Holds calls back while the node starts; null if none have to wait.</summary>
    public StartupGate? Startup { get; init; }

    /// <summary>Longest message of a caller, in bytes.</summary>
    public long MessageBytesMax => _limits.MessageBytesMax;

    /// <summary>Bounds the partly received messages.</summary>
    public PartialMessageBudget Arriving { get; }

    /// <summary>Runs a call to its end. Every outcome becomes a status.</summary>
    /// <param name="call">The call.</param>
    /// <param name="path">The method.</param>
    public async Task RespondAsync(RpcCall call, string path)
    {
        // Each message has its own limit. The limit on bodies would end long-lived calls.
        if (call.Http.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } bodySize)
        {
            bodySize.MaxRequestBodySize = null;
        }

        var activity = RpcActivities.HasListeners
            ? RpcActivities.Start(Methods.IsDeclared(path) ? path : null, call)
            : null;
        var counted = Metrics.Start(path);
        CancellationTokenSource? deadline = null;
        GrpcStatus status;
        try
        {
            deadline = BeginDeadline(call);
            call.Cancellation = deadline?.Token ?? call.Http.RequestAborted;
            call.Pacer = _pacer;
            var method = Methods.Find(path);
            var isRequired = _requirement.IsAskedFor(call);
            if (Startup is { IsOpen: false })
            {
                await Startup.WaitAsync(call, method, isRequired);
            }

            if (isRequired)
            {
                await _requirement.ThrowIfUnmetAsync(method.IsLongLived, call.Cancellation);
            }

            CallIdentity.Current = Gate is { } gate ? await gate.AdmitAsync(call, method) : null;
            status = GrpcStatus.TooManyRequests;
            if (method.IsLongLived)
            {
                status = await InvokeLongLivedAsync(call, method, isRequired);
            }
            else
            {
                try
                {
                    // S22: reject the excess at once, rather than make every caller wait longer.
                    if (Interlocked.Increment(ref _calls) <= _limits.CallsMax)
                    {
                        await method.InvokeAsync(call);
                        if (call.UnsentBytes >= FlushedFromBytes)
                        {
                            // The call counts until its response is read, since a write's response can be large, too
                            // (S1).
                            await call.FlushAsync(_limits.SendTimeout);
                        }

                        status = GrpcStatus.Ok;
                    }
                }
                finally
                {
                    Interlocked.Decrement(ref _calls);
                }
            }
        }
        catch (Exception exception)
        {
            status = StatusOf(exception, call, deadline, path);
            if (status == EtcdErrors.Overloaded)
            {
                status = EtcdErrors.OverloadedFor(path, call.Header(EtcdMethods.FailFastHeader));
            }
        }
        finally
        {
            deadline?.Dispose();
        }

        counted.End(status.Code);
        if (activity is not null)
        {
            RpcActivities.Ended(activity, status);
            activity.Dispose();
        }

        await call.EndAsync(status);
    }

    // Most local callers set no deadline, so only their connection cancels their calls.
    private static CancellationTokenSource? BeginDeadline(RpcCall call)
    {
        if (call.Header(GrpcTimeout.Header) is not { } text)
        {
            return null;
        }

        if (!GrpcTimeout.TryParse(text, out var timeout))
        {
            throw new GrpcStatusException(GrpcStatusCode.Internal, $"grpc: malformed {GrpcTimeout.Header}: {text}");
        }

        var deadline = CancellationTokenSource.CreateLinkedTokenSource(call.Http.RequestAborted);
        deadline.CancelAfter(timeout);
        ClientDeadline.Begin(timeout);
        return deadline;
    }

    private async Task<GrpcStatus> InvokeLongLivedAsync(RpcCall call, RpcMethod method, bool isRequired)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(call.Cancellation, _stopping);
        call.Cancellation = end.Token;
        GrpcStatus? unmet = null;
        IDisposable? watch = null;
        try
        {
            if (Interlocked.Increment(ref _streams) > _limits.StreamsMax)
            {
                return GrpcStatus.TooManyRequests;
            }

            watch = isRequired ? _requirement.Watch(status => End(status)) : null;
            using var admission = Gate?.Follow(call, method, End);
            await method.InvokeAsync(call);
            return GrpcStatus.Ok;
        }
        catch (OperationCanceledException) when (unmet is { } status)
        {
            return status;
        }
        catch (GrpcStatusException e) when (e.Status == GrpcStatus.CallerGone)
        {
            // A read can fail before the connection's token fires, which a disposed source would no longer pass on.
            await end.CancelAsync();
            throw;
        }
        finally
        {
            watch?.Dispose();
            Interlocked.Decrement(ref _streams);
        }

        void End(GrpcStatus status)
        {
            unmet = status;

            try
            {
                // Cancel asynchronously, so that the monitor does not wait for the continuations.
                end.CancelAfter(TimeSpan.Zero);
            }
            catch (ObjectDisposedException)
            {
                // The call has just ended by itself. Other calls must still be notified.
            }
        }
    }

    private GrpcStatus StatusOf(Exception exception, RpcCall call, CancellationTokenSource? deadline, string path) =>
        exception switch
        {
            GrpcStatusException known => known.Status,
            OperationCanceledException or IOException when call.Http.RequestAborted.IsCancellationRequested =>
                GrpcStatus.CallerGone,

            // This precedes the next case, which reports that nothing was written. A write that hit its deadline may
            // have been applied.
            OperationCanceledException when deadline is { IsCancellationRequested: true } =>
                new GrpcStatus(GrpcStatusCode.DeadlineExceeded, "context deadline exceeded"),
            OperationCanceledException when _stopping.IsCancellationRequested => Stopped,

            // The body is not valid HTTP.
            BadHttpRequestException bad =>
                new GrpcStatus(GrpcStatusCode.Internal, $"grpc: the request could not be read: {bad.Message}"),
            _ => _toStatus(exception) ?? Fault(path, exception),
        };

    private GrpcStatus Fault(string path, Exception exception)
    {
        LogFault(_logger, path, exception);
        return new GrpcStatus(
            GrpcStatusCode.Internal, $"internal error ({exception.GetType().Name}); the node's log has the details");
    }

    [LoggerMessage(
        EventId = 1,
        Level = LogLevel.Error,
        Message = "{Path} failed with an exception that is not part of the contract")]
    internal static partial void LogFault(ILogger logger, string path, Exception exception);
}
