namespace HarmonyDB.Benchmarks.Cluster.Load;

/// <summary>What to ask, how often, and how many at once.</summary>
internal sealed record Workload
{
    /// <summary>Kinds of requests, each as likely as the other.</summary>
    public required IReadOnlyList<RequestTemplate> Templates { get; init; }

    /// <summary>Keys are chosen below this at random, or each once in order, see <see cref="InOrder"/>.</summary>
    public required int Keys { get; init; }

    /// <summary>Whether each key is asked for once, in order; the load ends with the last one.</summary>
    public bool InOrder { get; init; }

    /// <summary>Requests in flight at once, over all connections.</summary>
    public required int InFlight { get; init; }

    /// <summary>
    /// Requests per second that are due whether or not responses come (an open loop: latency counts from when a request
    /// was due, so a server that stalls cannot slow the clients that would have seen it); 0 for the next request with
    /// each response.
    /// </summary>
    public double PerSecond { get; init; }

    /// <summary>The token that each call carries; null for none.</summary>
    public string? Token { get; init; }

    /// <summary>Connections the requests are spread over.</summary>
    public int Connections => Math.Min(16, InFlight);
}
