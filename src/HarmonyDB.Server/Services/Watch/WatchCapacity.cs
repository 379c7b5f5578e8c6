using HarmonyDB.Server.Etcd;

namespace HarmonyDB.Server.Services;

/// <summary>Bounds the watches of all streams of a server, and so their memory. Thread-safe.</summary>
/// <param name="maxWatches">The most watches. One counts once more for each KiB of its request.</param>
internal sealed class WatchCapacity(int maxWatches)
{
    private long _taken;

    /// <summary>Counts a watch until <see cref="Return"/>, if it fits.</summary>
    public bool TryTake(WatchCreateRequest request)
    {
        if (Interlocked.Add(ref _taken, WeightOf(request)) <= maxWatches)
        {
            return true;
        }

        Return(request);
        return false;
    }

    /// <summary>The watch has ended.</summary>
    public void Return(WatchCreateRequest request) => Interlocked.Add(ref _taken, -WeightOf(request));

    private static int WeightOf(WatchCreateRequest request) => 1 + (request.CalculateSize() / 1024);
}
