using System.Diagnostics;
using HarmonyDB.Client;
using HarmonyDB.Collections;

namespace HarmonyDB.Persistence;

/// <summary>
/// Keeps readers from a version of a read model until it has got as far as the previous one. They would otherwise see
/// an empty model, where they have just seen a whole one. Thread-safe.
/// </summary>
internal sealed class RebuildGate(IHarmonyDb database, ProjectionKeys keys) : IReadGate
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private volatile bool _isOpen;

    public bool IsOpen => _isOpen;

    /// <summary>Completes when the node has tried to create the version's checkpoint.</summary>
    public Task Begun { get; set; } = Task.CompletedTask;

    /// <summary>How long a read waits.</summary>
    public TimeSpan Patience { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Notes that the version has caught up.</summary>
    public void Open() => _isOpen = true;

    public async ValueTask PassAsync(CancellationToken cancellationToken)
    {
        long started = Stopwatch.GetTimestamp();
        while (!_isOpen)
        {
            bool hasBegun = Begun.IsCompleted;
            ProjectionCheckpoint? checkpoint = await ReadAsync(cancellationToken).ConfigureAwait(false);
            if (checkpoint is null ? hasBegun : !IsBehindPrevious(checkpoint))
            {
                Open();
                return;
            }

            if (Stopwatch.GetElapsedTime(started) >= Patience)
            {
                throw new RequestTimeoutException(
                    $"The read model {keys} is being built, and is at offset {checkpoint?.Position ?? 0}. Try again. "
                    + "To keep requests away until then, await HarmonyProjections.WaitAsync before the node is ready.");
            }

            await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    private static bool IsBehindPrevious(ProjectionCheckpoint checkpoint) => !checkpoint.HasCaughtUp
        && checkpoint.Position < (checkpoint.FurthestPosition ?? checkpoint.PreviousPosition);

    // Null if there is none, or if this program cannot read it. The projection's health check reports that.
    private async Task<ProjectionCheckpoint?> ReadAsync(CancellationToken token)
    {
        try
        {
            KeyValue? stored = await database.GetAsync(keys.Checkpoint, cancellationToken: token).ConfigureAwait(false);
            return stored is null ? null : ProjectionJson.DecodeCheckpoint(stored);
        }
        catch (Exception e) when (e is InvalidDataException or AuthException { Reason: AuthRefusal.PermissionDenied })
        {
            return null;
        }
    }
}
