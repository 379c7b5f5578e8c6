using HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>Bounds the large events and snapshots that a server holds for its callers. Thread-safe.</summary>
/// <param name="maxBytes">A transfer of any size begins while less is held, so that the largest snapshot fits.</param>
internal sealed class Transfers(long maxBytes)
{
    // Several times as long as a stalled caller keeps its room.
    private static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(2);

    private readonly PermitGate _room = new(maxBytes, maxBytes);
    private readonly MemoryBudget _memory = Budgets.Sixth();

    /// <summary>Waits for room for content that has not been read yet. Small content passes large.</summary>
    /// <exception cref="TooManyRequestsException">There was none in time.</exception>
    public async Task<IDisposable> BeginDownloadAsync(long bytes, CancellationToken token) =>
        await TryBeginAsync(bytes < Budgets.LargeBytes ? Lane.Events : Lane.Bulk, bytes, MaxWait, token)
        ?? throw NoRoom();

    /// <summary>Takes room for content that is in memory; null if there is none now.</summary>
    public Task<IDisposable?> TryBeginDownloadAsync(long bytes, CancellationToken token) =>
        TryBeginAsync(Lane.Bulk, bytes, TimeSpan.Zero, token);

    /// <summary>
    /// Takes room for an upload. It must wait in the client: its unread parts would fill the flow-control window of
    /// the connection, and stop the uploads that it waits for.
    /// </summary>
    /// <exception cref="TooManyRequestsException">There is none now.</exception>
    public async Task<IDisposable> BeginUploadAsync(long bytes, CancellationToken token) =>
        await TryBeginAsync(Lane.Uploads, bytes, TimeSpan.Zero, token) ?? throw NoRoom();

    private static TooManyRequestsException NoRoom() => new("Too many large events and snapshots are in transfer.");

    private async Task<IDisposable?> TryBeginAsync(Lane lane, long bytes, TimeSpan wait, CancellationToken token)
    {
        if (await _room.EnterAsync(lane, bytes, wait, null, token) is not { } pass)
        {
            token.ThrowIfCancellationRequested();
            return null;
        }

        if (Budgets.Process.Check(bytes) is { } refusal)
        {
            pass.Dispose();
            throw refusal;
        }

        _memory.Add(bytes);
        return new Transfer(pass, _memory, bytes);
    }

    private sealed class Transfer(PermitGate.Pass pass, MemoryBudget memory, long bytes) : IDisposable
    {
        public void Dispose()
        {
            memory.Add(-bytes);
            pass.Dispose();
        }
    }
}
