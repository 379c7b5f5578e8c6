namespace HarmonyDB.Benchmarks.Cluster;

/// <summary>Three server processes on this machine that speak etcd's API.</summary>
internal interface IServerCluster : IAsyncDisposable
{
    /// <summary>Whose it is, as in the tables.</summary>
    string Name { get; }

    /// <summary>The leader's client address, as last found by <see cref="ResumeAsync"/>.</summary>
    Uri Endpoint { get; }

    /// <summary>The token that each call carries; null for none.</summary>
    string? Token => null;

    /// <summary>Processor time that all its processes have used so far.</summary>
    TimeSpan ProcessorTime { get; }

    /// <summary>Starts it.</summary>
    Task StartAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Stops every thread of every process where it is, so that an idle cluster costs the other one nothing.
    /// </summary>
    void Pause();

    /// <summary>Resumes it, and waits until it has a leader that all follow.</summary>
    Task ResumeAsync(CancellationToken cancellationToken);
}
