using System.Text.Json.Serialization;

namespace HarmonyDB.Collections;

/// <summary>How an attempt of a job has ended.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<JobOutcome>))]
public enum JobOutcome
{
    /// <summary>No end is recorded yet.</summary>
    Running,

    /// <summary>Its handler has returned.</summary>
    Succeeded,

    /// <summary>Its handler has thrown or timed out, or its node has crashed.</summary>
    Failed,

    /// <summary>A stop, an outage or a full store has interrupted it. It does not count as an attempt.</summary>
    Cancelled,
}

/// <summary>One attempt of a job, as it was recorded. Immutable.</summary>
public sealed class RecordedRun
{
    private readonly JobAttempt _attempt;

    internal RecordedRun(JobAttempt attempt, string? stackTrace)
    {
        _attempt = attempt;
        StackTrace = stackTrace;
    }

    /// <summary>When its occurrence was scheduled or requested.</summary>
    public DateTimeOffset Due => _attempt.Due;

    /// <summary>The number of the attempt at that occurrence, from 1.</summary>
    public int Attempt => _attempt.Number;

    /// <summary>The node that ran it: Akka.Remote's host and port, or else the machine's name.</summary>
    public string Node => _attempt.Node;

    /// <summary>When it began.</summary>
    public DateTimeOffset Started => _attempt.Started;

    /// <summary>How long it took, or after a crash how long until that was found; null while it runs.</summary>
    public TimeSpan? Duration => _attempt.Ended - _attempt.Started;

    /// <summary>How it has ended.</summary>
    public JobOutcome Outcome => _attempt.Outcome;

    /// <summary>Why it failed, in up to 1,024 characters; else null.</summary>
    public string? Error => _attempt.Error;

    /// <summary>Its exception in full, up to 8,192 characters. Only the history has it; else null.</summary>
    public string? StackTrace { get; }
}
