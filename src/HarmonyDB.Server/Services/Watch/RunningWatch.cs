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

    /// <summary>Done when the caller was told that the watch is created, or will not be told.</summary>
    public TaskCompletionSource Answered { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Up to where the caller was told everything.</summary>
    public long Revision { get; set; }

    /// <summary>That of the last event that the caller was told.</summary>
    public long EventRevision { get; set; }
}
