using System.Reflection;
using System.Runtime.CompilerServices;

namespace HarmonyDB.Collections.Tests;

/// <summary>A database as its clients see it: with latency, outages and lost responses.</summary>
internal sealed class SimulatedDatabase(EventLoop loop)
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    public MemoryKeyspace Keyspace { get; } = new();

    public TimeSpan OutageUntil { get; set; }

    public int Requests { get; private set; }

    /// <summary>Opens the collections for a process.</summary>
    /// <param name="process">The process.</param>
    /// <param name="node">Its node's name.</param>
    /// <param name="link">Its connection.</param>
    public HarmonyCollections Connect(SimulatedProcess process, string node, Link link)
    {
        IHarmonyDb database = DispatchProxy.Create<IHarmonyDb, Proxy>();
        ((Proxy)database).Call = arguments => arguments switch
        {
            [RangeRequest range, CancellationToken token] => SendAsync<RangeResult>(process, link, range, token),
            [TxnRequest txn, CancellationToken token] => SendAsync<TxnResult>(process, link, txn, token),
            [DeleteRangeRequest delete, CancellationToken token] =>
                SendAsync<DeleteRangeResult>(process, link, delete, token),
            [WatchRequest watch, CancellationToken token] => WatchAsync(process, link, watch, token),
            _ => null,
        };

        // Transactions take no turns, since those wait in real time.
        TimeSpan hour = TimeSpan.FromHours(1);
        return new HarmonyCollections(database, new CollectionOptions
        {
            Scheduler = process,
            TimeProvider = process.Clock,
            NodeName = node,
            TransactionTimeout = hour,
            TurnPatience = hour,
        });
    }

    private TimeSpan Latency(Link link) =>
        TimeSpan.FromMilliseconds(link.Milliseconds * (1 + loop.Random.NextDouble()));

    // A request that was sent is applied even if its process ends.
    private Task<T> SendAsync<T>(SimulatedProcess process, Link link, TxnOperation request, CancellationToken token)
        where T : TxnOperationResult
    {
        Requests++;
        var response = new TaskCompletionSource<T>();
        TimeSpan wait = link.MeetsOutages && OutageUntil > loop.Now ? OutageUntil - loop.Now : default;
        if (wait > RequestTimeout)
        {
            process.After(RequestTimeout, Fail);
        }
        else
        {
            loop.After(wait + Latency(link), () =>
            {
                var result = (T)Keyspace.Execute(request);
                bool isLost = loop.Random.NextDouble() < link.Loss;
                process.After(Latency(link), isLost ? Fail : () => response.SetResult(result));
            });
        }

        return response.Task.WaitAsync(token);

        void Fail() => response.SetException(new OutcomeUnknownException("The database has not responded."));
    }

    private async IAsyncEnumerable<WatchResponse> WatchAsync(
        SimulatedProcess process, Link link, WatchRequest watch, [EnumeratorCancellation] CancellationToken token)
    {
        await SendAsync<TxnResult>(process, link, new TxnRequest(), token);
        Queue<WatchResponse> responses = new([new(Keyspace.Header, []) { IsCreated = true }]);
        var arrived = new TaskCompletionSource();
        Keyspace.Committed += Send;
        try
        {
            while (true)
            {
                while (responses.TryDequeue(out WatchResponse? response))
                {
                    yield return response;
                }

                arrived = new TaskCompletionSource();
                await arrived.Task.WaitAsync(token);
            }
        }
        finally
        {
            Keyspace.Committed -= Send;
        }

        void Send(List<WatchEvent> changes)
        {
            if (!process.HasEnded && changes.FindAll(IsWatched) is [_, ..] events)
            {
                responses.Enqueue(new(Keyspace.Header, events));
                process.After(Latency(link), () => arrived.TrySetResult());
            }
        }

        bool IsWatched(WatchEvent change) => MemoryKeyspace.Covers(watch.Key, watch.RangeEnd, change.KeyValue)
            && !(watch.WithoutDeletes && change.Type == WatchEventType.Delete);
    }

    /// <summary>A connection, with its least latency in one direction, and its share of lost responses.</summary>
    internal sealed record Link(double Milliseconds, double Loss = 0, bool MeetsOutages = true);

#pragma warning disable CA1852 // DispatchProxy derives from it.
    internal class Proxy : DispatchProxy
#pragma warning restore CA1852
    {
        public Func<object?[]?, object?>? Call { get; set; }

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args) =>
            Call!(args) ?? throw new NotSupportedException($"{targetMethod} is not simulated.");
    }
}
