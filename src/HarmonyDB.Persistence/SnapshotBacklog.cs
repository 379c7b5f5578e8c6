using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>Holds the snapshots that are serialized and not yet saved: in memory, or else in a file.</summary>
/// <remarks>Thread-safe.</remarks>
/// <param name="file">Takes what exceeds the budget.</param>
/// <param name="timeout">How long a snapshot waits to be read back.</param>
/// <param name="maxBytes">The budget.</param>
internal sealed class SnapshotBacklog(SpillFile file, TimeSpan timeout, long maxBytes = Budgets.SnapshotBytes)
{
    private readonly MemoryBudget _memory = Budgets.Sixth(maxBytes);
    private readonly PermitGate _readBack = new(Budgets.ReadBackBytes, Budgets.ReadBackBytes);

    /// <summary>Takes what the file cannot. A container may have no writable temporary directory.</summary>
    public MemoryBudget Fallback { get; init; } = Budgets.Backlog;

    /// <summary>Keeps a snapshot until its entry is disposed.</summary>
    /// <exception cref="IOException">Neither the memory nor the file has room for it.</exception>
    public Entry Add(StreamSnapshot snapshot)
    {
        int bytes = snapshot.Data.Length;
        if (_memory.TryEnter(bytes) is null)
        {
            return new InMemory(snapshot, new(_memory, bytes)) { IsWithinBudget = true };
        }

        try
        {
            return new InFile(snapshot with { Data = default }, file.Write(snapshot.Data.Span), _readBack, timeout);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return Fallback.TryEnter(bytes) is null
                ? new InMemory(snapshot, new(Fallback, bytes))
                : throw new IOException(
                    "The snapshot was not saved. The memory budget is used up, and it cannot wait in a file under "
                    + $"{file.Directory}: {e.Message.TrimEnd('.')}. Free space there, set TMPDIR, or save fewer "
                    + "snapshots at once.",
                    e);
        }
    }

    /// <summary>A snapshot that waits. Dispose it once.</summary>
    internal abstract class Entry : IDisposable
    {
        /// <summary>Whether it fits the budget. Others would fill the disk if they waited without a limit.</summary>
        public bool IsWithinBudget { get; init; }

        /// <summary>Makes one attempt to save it.</summary>
        public abstract Task UseAsync(Func<StreamSnapshot, Task> save, CancellationToken token);

        public abstract void Dispose();
    }

    private sealed class InMemory(StreamSnapshot snapshot, MemoryBudget.Share memory) : Entry
    {
        public override Task UseAsync(Func<StreamSnapshot, Task> save, CancellationToken token) => save(snapshot);

        public override void Dispose() => memory.Dispose();
    }

    private sealed class InFile(StreamSnapshot header, SpillFile.Content content, PermitGate gate, TimeSpan timeout)
        : Entry
    {
        private readonly Ticket _ticket = new(Lane.Events, timeout);

        public override async Task UseAsync(Func<StreamSnapshot, Task> save, CancellationToken token)
        {
            // One huge snapshot must not hold up all others.
            int weight = Math.Min(content.Length, Budgets.ReadBackBytes / 2);
            using PermitGate.Pass? pass = await gate
                .EnterAsync(_ticket.LaneFor(weight), weight, timeout, _ticket, token)
                .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            if (pass is null)
            {
                token.ThrowIfCancellationRequested();
                throw new RequestTimeoutException("The snapshot timed out behind earlier ones, and was not saved.");
            }

            await save(header with { Data = content.Read() }).ConfigureAwait(false);
            pass.HasSucceeded = true;
        }

        public override void Dispose() => content.Dispose();
    }
}
