using HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>The bounds that all applications of a server share. Thread-safe.</summary>
internal sealed class ApplicationBudgets
{
    /// <summary>Creates the budgets of a server.</summary>
    public ApplicationBudgets(AnswerBudget responses, TimeSpan sendTimeout, long maxBatchBytes)
    {
        Responses = responses;
        SendTimeout = sendTimeout;
        Batches = Budgets.Process.Part(maxBatchBytes, "harmony.limits.max-pending-bytes");
        Uploads = new InterruptedUploads(Batches);
    }

    /// <summary>The responses to reads of keys, shared with etcd's clients.</summary>
    public AnswerBudget Responses { get; }

    /// <summary>How long an application may leave such a response unread.</summary>
    public TimeSpan SendTimeout { get; }

    /// <summary>The open calls, with their requests.</summary>
    public MemoryBudget Calls { get; } = Budgets.Sixth();

    /// <summary>The batches that are arriving, or wait for the leader's response.</summary>
    public MemoryBudget Batches { get; }

    /// <summary>The batches whose streams have ended while they arrived. They count in <see cref="Batches"/>.</summary>
    public InterruptedUploads Uploads { get; }

    /// <summary>Counts a batch in <see cref="Batches"/>, if necessary in place of the interrupted ones.</summary>
    public bool TryEnterBatch(long bytes)
    {
        if (Batches.TryEnter(bytes) is null)
        {
            return true;
        }

        if (Batches.Check(Math.Max(0, bytes - Uploads.Bytes)) is not null)
        {
            return false;
        }

        Uploads.Expire(TimeSpan.MaxValue);
        return Batches.TryEnter(bytes) is null;
    }
}
