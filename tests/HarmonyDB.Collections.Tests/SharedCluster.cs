using System.Reflection;
using System.Text;
using HarmonyDB.Testing;

[assembly: CollectionBehavior(DisableTestParallelization = true)]

namespace HarmonyDB.Collections.Tests;

/// <summary>Three members and a node without data. Tests share it, each with names of its own.</summary>
public class SharedCluster : IAsyncLifetime
{
    private static int _names;

    public TestCluster Cluster { get; private set; } = null!;

    /// <summary>How the node without data reaches the members.</summary>
    public virtual Route Route => Route.WithoutData;

    public virtual IHarmonyDb Database => Cluster.Members[0].Database;

    public IHarmonyDb WithoutData => Cluster.Nodes.Except(Cluster.Members).Single().Database;

    public static string NewName() => $"c{Interlocked.Increment(ref _names)}";

    public static byte[] Key(string collection, string rest) =>
        Encoding.UTF8.GetBytes($"/harmony/collections/{collection}/{rest}");

    /// <summary>Runs a call as a concurrent caller would, outside of the transaction whose body this is.</summary>
    public static Task Concurrently(Func<Task> call)
    {
        using (ExecutionContext.SuppressFlow())
        {
            return Task.Run(call);
        }
    }

    /// <summary>The collections of every node, as separate programs have them.</summary>
    public HarmonyCollections[] OnEachNode(params IndexDefinition[] indexes) =>
        [.. Cluster.Nodes.Select(node => new HarmonyCollections(node.Database, indexes))];

    public async Task<IReadOnlyList<KeyValue>> KeysAsync(string collection, string rest = "")
    {
        byte[] prefix = Key(collection, rest);
        return (await Database.RangeAsync(new RangeRequest(prefix, RangeEnd.OfPrefix(prefix)))).KeyValues;
    }

    public virtual async Task InitializeAsync() => Cluster = await TestCluster.StartAsync(new TestClusterOptions
    {
        StableLeader = true,
        NodesWithoutData = Route == Route.WithoutData ? 1 : 0,
        ConnectedNodes = Route == Route.Connected ? 1 : 0,
        Hocon = "harmony { limits.request-timeout = 30s, raft.max-read-staleness = 1h }",
    });

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}

[CollectionDefinition(nameof(SharedCluster))]
public sealed class SharedClusterCollection : ICollectionFixture<SharedCluster>;

/// <summary>The same, used through a node with a connection string and an application's login.</summary>
public sealed class ConnectedCluster : SharedCluster
{
    public override Route Route => Route.Connected;

    public override IHarmonyDb Database => WithoutData;

    public override async Task InitializeAsync()
    {
        await base.InitializeAsync();
        await ApplicationLogin.LogInAsync(Cluster);
    }
}

[CollectionDefinition(nameof(ConnectedCluster))]
public sealed class ConnectedClusterCollection : ICollectionFixture<ConnectedCluster>;

/// <summary>A database whose calls a test sees first.</summary>
public class ObservedDatabase : DispatchProxy
{
    private IHarmonyDb _inner = null!;
    private Action<object?> _observe = null!;

    /// <param name="inner">The real database.</param>
    /// <param name="observe">Gets the first argument of each call, and may throw instead of it.</param>
    public static IHarmonyDb Of(IHarmonyDb inner, Action<object?> observe)
    {
        IHarmonyDb proxy = Create<IHarmonyDb, ObservedDatabase>();
        ((ObservedDatabase)proxy)._inner = inner;
        ((ObservedDatabase)proxy)._observe = observe;
        return proxy;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
    {
        _observe(args![0]);
        return targetMethod!.Invoke(_inner, BindingFlags.DoNotWrapExceptions, null, args, null);
    }
}

public sealed record User(string Email, string? City = null, int Age = 0);
