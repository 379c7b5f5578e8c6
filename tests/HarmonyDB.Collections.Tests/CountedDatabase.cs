using System.Collections.Concurrent;
using System.Reflection;

namespace HarmonyDB.Collections.Tests;

/// <summary>Records the calls that cost a round trip between members. It can hold writes, and age reads.</summary>
public class CountedDatabase : DispatchProxy
{
    private readonly ConcurrentQueue<string> _trips = [];
    private IHarmonyDb _inner = null!;
    private Type? _member;

    public IHarmonyDb Database => (IHarmonyDb)this;

    /// <summary>Each write waits for this before it is sent.</summary>
    public Func<TxnRequest, Task> BeforeWrite { get; set; } = _ => Task.CompletedTask;

    /// <summary>Sends each commit that transactions share.</summary>
    internal Func<Func<Task<JournalCommitResult>>, Task<JournalCommitResult>> SendShared { get; set; } = send => send();

    /// <summary>The revision that local reads see; 0 for the newest.</summary>
    public long LocalRevision { get; set; }

    /// <summary>Wraps a database. The wrapper of a member counts as a member.</summary>
    public static CountedDatabase Of(IHarmonyDb inner)
    {
        Type? member = inner.GetType().GetInterface("IInPlaceDatabase");
        var proxy = (CountedDatabase)Create(member ?? typeof(IHarmonyDb), typeof(CountedDatabase));
        (proxy._inner, proxy._member) = (inner, member);
        return proxy;
    }

    /// <summary>The round trips during a call, such as "read write".</summary>
    public async Task<string> TripsAsync(Func<Task> call)
    {
        _trips.Clear();
        await call();
        return string.Join(' ', _trips);
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => args switch
    {
        [RangeRequest read, CancellationToken token] => RangeAsync(read, token),
        [TxnRequest request, CancellationToken token] => TxnAsync(request, token),
        [string journal] when targetMethod!.Name == nameof(IHarmonyDb.Streams) && _member is not null =>
            CountedStreams.Of(_inner.Streams(journal), this),
        _ => targetMethod!.Invoke(_inner, BindingFlags.DoNotWrapExceptions, null, args, null),
    };

    private async Task<RangeResult> RangeAsync(RangeRequest read, CancellationToken token) =>
        Count(read, await _inner.RangeAsync(Aged(read), token));

    private async Task<TxnResult> TxnAsync(TxnRequest request, CancellationToken token)
    {
        RangeRequest[] reads = [.. request.Success.OfType<RangeRequest>()];
        if (reads.Length == request.Success.Count)
        {
            TxnResult result = await _inner.TxnAsync(request with { Success = [.. reads.Select(Aged)] }, token);
            return Count(reads.FirstOrDefault(), result);
        }

        _trips.Enqueue("write");
        await BeforeWrite(request);
        return await _inner.TxnAsync(request, token);
    }

    private RangeRequest Aged(RangeRequest read) =>
        read.Consistency == ReadConsistency.Local ? read with { Revision = LocalRevision } : read;

    private T Count<T>(RangeRequest? read, T result)
        where T : TxnOperationResult
    {
        if (_member is null || read?.Consistency is null or ReadConsistency.Linearizable)
        {
            _trips.Enqueue("read");
        }

        return read?.Consistency == ReadConsistency.Local && LocalRevision > 0
            ? result with { Header = result.Header with { Revision = LocalRevision } }
            : result;
    }

    /// <summary>Records shared commits as "shared".</summary>
    [System.Diagnostics.CodeAnalysis.SuppressMessage("Performance", "CA1852", Justification = "The proxy derives.")]
    internal class CountedStreams : DispatchProxy
    {
        private IOwnStreams _inner = null!;
        private CountedDatabase _owner = null!;

        public static IEventStreams Of(IEventStreams inner, CountedDatabase owner)
        {
            var proxy = (CountedStreams)Create(typeof(IOwnStreams), typeof(CountedStreams));
            (proxy._inner, proxy._owner) = (inner.Own(), owner);
            return (IEventStreams)proxy;
        }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            if (args is [JournalCommit { Steps.Count: > 0 } commit, CancellationToken token])
            {
                _owner._trips.Enqueue("shared");
                return _owner.SendShared(() => _inner.CommitAsync(commit, token));
            }

            return targetMethod!.Invoke(_inner, BindingFlags.DoNotWrapExceptions, null, args, null);
        }
    }
}
