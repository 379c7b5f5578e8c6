using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace HarmonyDB.Collections.Tests;

/// <summary>Counts the requests to one of HarmonyDB's own databases, and the keys that they return.</summary>
[SuppressMessage("Performance", "CA1852", Justification = "The proxy derives.")]
internal class MeteredDatabase : DispatchProxy
{
    private IHarmonyDb _inner = null!;
    private int _requests;
    private int _keys;

    public IHarmonyDb Database => (IHarmonyDb)this;

    /// <summary>Each transaction waits for this before it is sent.</summary>
    public Func<TxnRequest, Task> BeforeTxn { get; set; } = _ => Task.CompletedTask;

    public static MeteredDatabase Of(IHarmonyDb inner)
    {
        var proxy = (MeteredDatabase)Create(typeof(IOwnDatabase), typeof(MeteredDatabase));
        proxy._inner = inner;
        return proxy;
    }

    public async Task<(int Requests, int Keys)> MeasureAsync(Func<Task> call)
    {
        (_requests, _keys) = (0, 0);
        await call();
        return (_requests, _keys);
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => args switch
    {
        [RangeRequest read, CancellationToken token] => RangeAsync(read, token),
        [TxnRequest request, CancellationToken token] => TxnAsync(request, token),
        _ => targetMethod!.Invoke(_inner, BindingFlags.DoNotWrapExceptions, null, args, null),
    };

    private async Task<RangeResult> RangeAsync(RangeRequest read, CancellationToken token)
    {
        Interlocked.Increment(ref _requests);
        RangeResult result = await _inner.RangeAsync(read, token);
        Interlocked.Add(ref _keys, result.KeyValues.Count + result.Ahead.Count);
        return result;
    }

    private async Task<TxnResult> TxnAsync(TxnRequest request, CancellationToken token)
    {
        Interlocked.Increment(ref _requests);
        Interlocked.Add(ref _keys, request.Success.OfType<RangeRequest>().Count());
        await BeforeTxn(request);
        return await _inner.TxnAsync(request, token);
    }
}
