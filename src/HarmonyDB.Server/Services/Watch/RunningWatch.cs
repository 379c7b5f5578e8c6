using HarmonyDB.Server.Etcd;

namespace HarmonyDB.Server.Services;

/// <summary>A watch of a <see cref="WatchStream"/>.</summary>
internal sealed class RunningWatch
{
    public RunningWatch(long id, WatchCreateRequest request, CancellationTokenSource cancellation)
    {
        Id = id;
        Request = request;
        Cancellation = cancellation;
    }

    public long Id { get; }

    public WatchCreateRequest Request { get; }

    public CancellationTokenSource Cancellation { get; }

    public Task Completion { get; set; } = Task.CompletedTask;

    /// <summary>Completes when the caller was sent the watch's creation, or never will be.</summary>
    public TaskCompletionSource Answered { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The revision up to which everything was sent.</summary>
    public long Revision { get; set; }

    /// <summary>The revision of the last event that was sent.</summary>
    public long EventRevision { get; set; }
}
