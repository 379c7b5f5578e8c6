namespace HarmonyDB.Collections.Tests;

/// <summary>What the handler does with a simulated item, after its time has passed.</summary>
internal enum Does
{
    Succeed,
    AcknowledgeInTransaction,

    /// <summary>It fails the first time that it runs on a sound node.</summary>
    FailOnce,
    RetryTwice,
    DeferTwice,

    /// <summary>Its first attempt takes an hour.</summary>
    HangOnce,

    /// <summary>It ends its process if another item runs there.</summary>
    NeedAllMemory,
    Fail,
    EndProcess,
}

/// <summary>An item of a simulation, and what has happened to it. The queue holds its number.</summary>
internal sealed class Work(string id, Does does, double seconds)
{
    public string Id => id;

    public Does Does => does;

    public double Seconds => seconds;

    public TimeSpan Due { get; init; }

    /// <summary>Its key in an ordered queue.</summary>
    public string? Key { get; init; }

    /// <summary>Whether its handler goes on after it has lost its claim.</summary>
    public bool IgnoresCancellation { get; init; }

    public List<(TimeSpan Time, WorkerNode Node)> Attempts { get; } = [];

    public bool HasFailed { get; set; }

    /// <summary>When its handler first succeeded.</summary>
    public TimeSpan? Succeeded { get; set; }

    /// <summary>When it was cancelled or replaced.</summary>
    public TimeSpan? Cancelled { get; set; }

    public int Acknowledgements { get; set; }
}
