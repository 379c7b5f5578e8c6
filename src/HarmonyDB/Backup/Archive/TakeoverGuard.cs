using HarmonyDB.Messages;

namespace HarmonyDB.Archive;

/// <summary>Refuses a takeover beside a cluster that still uploads.</summary>
/// <remarks>
/// An idle cluster uploads only once a minute. So the guard leaves a ping in the archive, to which an idle leader
/// responds with an upload.
/// </remarks>
internal sealed class TakeoverGuard(ArchiveContent archive, CancellationToken token)
{
    // A cluster that has been silent for so long does not upload.
    private static readonly TimeSpan MaxSilence = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    private IEnumerable<TimelineContent> Live => archive.Timelines.Where(timeline => timeline.Reader.Record.IsLive);

    /// <summary>Waits until a running cluster would have uploaded.</summary>
    /// <exception cref="ArchiveException">One has.</exception>
    public async Task WatchAsync(Action<string>? notice)
    {
        DateTimeOffset now = (await archive.Objects.ProbeAsync(token).ConfigureAwait(false)).At;
        foreach (TimelineContent timeline in Live.Where(timeline => now - timeline.ChangedAt < MaxSilence))
        {
            ChunkObject? last =
                await timeline.Reader.TryReadChunkAsync(timeline.LastChunk, token).ConfigureAwait(false);
            if (last is not { IsFinal: true })
            {
                TimeSpan interval = last?.UploadIntervalMs > 0
                    ? TimeSpan.FromMilliseconds(last.UploadIntervalMs)
                    : new ArchiveOptions().UploadInterval;
                TimeSpan wait = (2 * interval) + Margin;
                notice?.Invoke($"Checking for {wait.TotalSeconds:f0} s that the old cluster no longer uploads.");
                await PingAsync(ObjectNames.Ping(timeline.Number, last?.Points.LastOrDefault()), wait)
                    .ConfigureAwait(false);
            }
        }
    }

    /// <exception cref="ArchiveException">A cluster has uploaded since the archive was read.</exception>
    public async Task CheckAsync()
    {
        foreach (TimelineContent timeline in Live)
        {
            string next = ObjectNames.Chunk(timeline.Number, timeline.LastChunk + 1);
            if (await archive.Objects.ExistsAsync(next, token).ConfigureAwait(false))
            {
                throw new ArchiveException(
                    ArchiveFailure.Conflict,
                    $"Cluster {timeline.Reader.Record.ClusterId:x16} still uploads to this archive, so nothing was "
                    + "taken over. Stop all its nodes first. For a rehearsal, restore without a takeover. To take the "
                    + "archive from a running cluster, force it (--force).");
            }
        }
    }

    private async Task PingAsync(string name, TimeSpan wait)
    {
        await archive.Objects.CreateAsync(name, "ping"u8, token).ConfigureAwait(false);
        try
        {
            for (long began = TimeProvider.System.GetTimestamp(); TimeProvider.System.GetElapsedTime(began) < wait;)
            {
                await Task.Delay(PollInterval, token).ConfigureAwait(false);
                await CheckAsync().ConfigureAwait(false);
            }
        }
        finally
        {
            await archive.Objects.TryDeleteAsync(name, token).ConfigureAwait(false);
        }
    }
}
