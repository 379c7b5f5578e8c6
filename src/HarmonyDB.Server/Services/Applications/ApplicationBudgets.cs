using HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>The bounds that all applications of a server share. Thread-safe.</summary>
internal sealed class ApplicationBudgets(AnswerBudget responses, TimeSpan sendTimeout, long maxBatchBytes)
{
    /// <summary>The responses to reads of keys, shared with etcd's clients.</summary>
    public AnswerBudget Responses => responses;

    /// <summary>How long an application may leave such a response unread.</summary>
    public TimeSpan SendTimeout => sendTimeout;

    /// <summary>The open calls, with their requests.</summary>
    public MemoryBudget Calls { get; } = Budgets.Sixth();

    /// <summary>The batches that wait for the leader's response.</summary>
    public MemoryBudget Batches { get; } = Budgets.Process.Part(maxBatchBytes, "harmony.limits.max-pending-bytes");
}
