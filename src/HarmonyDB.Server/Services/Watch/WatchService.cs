using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Rpc;
using Db = HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>The service <c>etcdserverpb.Watch</c>.</summary>
internal sealed class WatchService
{
    private readonly Db.IHarmonyDb _database;
    private readonly WholeRevisions _wholes;
    private readonly LargeResponses _large = new();
    private readonly WatchCapacity _capacity;

    /// <param name="database">What it serves.</param>
    /// <param name="sendTimeout">
    /// How long a caller may read nothing of a revision that others wait for before the call is aborted.
    /// </param>
    /// <param name="maxWatches">The most watches of all streams together.</param>
    public WatchService(Db.IHarmonyDb database, TimeSpan sendTimeout, int maxWatches)
    {
        _capacity = new WatchCapacity(maxWatches);
        _database = database;
        _wholes = new WholeRevisions(sendTimeout);
    }

    /// <summary>
    /// Any number of watches over one stream, until the caller is gone, or has half-closed and has no watch left.
    /// </summary>
    public async Task WatchAsync(RpcStream<WatchRequest, WatchResponse> stream)
    {
        await using var caller = new StreamCaller(stream.Abort);
        using var watches = new WatchStream(_database, stream, _wholes, _large, _capacity, caller);
        await watches.RunAsync();
    }
}
