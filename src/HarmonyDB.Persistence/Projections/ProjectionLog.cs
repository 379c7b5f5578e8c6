using Akka.Event;
using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>The log messages of one projection. Thread-safe.</summary>
internal sealed class ProjectionLog(ILoggingAdapter log, ProjectionKeys projection)
{
    public void Owned(long position, bool isPaused) => log.Info(
        "This node owns the projection {0}, which is {1} offset {2}.",
        projection,
        isPaused ? "paused at" : "continuing after",
        position);

    public void CaughtUp(long position) =>
        log.Info("The projection {0} has caught up, at offset {1}.", projection, position);

    public void Failed(ProjectionFailure failure, Exception error, bool isLast, string journal) => log.Error(
        error,
        "The projection {0} has failed in attempt {1}, {2}: {3}{4}",
        projection,
        failure.Attempts,
        isLast ? "the last one" : "and retries",
        failure,
        failure.PersistenceId is { } id && !isLast && error is not UnreadableEventException
            ? $" {EventRepairAdvice.For(journal, id, failure.SequenceNumber)}"
            : "");

    public void BatchFailed(int events, Exception error) => log.Warning(
        error, "A batch of {0} events has failed. The projection {1} retries them one by one.", events, projection);

    public void Parked(ProjectionFailure failure) =>
        log.Error("The projection {0} has parked {1}", projection, failure);

    public void FillsQueue(string queue) => log.Warning(
        "The new projection {0} fills the queue \"{1}\" with items for the journal's earlier events too. To leave "
        + "those out, set StartsAtEnd.",
        projection,
        queue);

    public void QueueElsewhere(string queue, string own, string other) => log.Warning(
        "The projection {0} begins to fill the queue \"{1}\" in {2}. A worker of that queue in {3} does not get these "
        + "items. Make sure that one has the projection's database as its HarmonyWorkerOptions.Database.",
        projection,
        queue,
        own,
        other);

    public void UsedLate(long? position) => log.Error(
        "The projection {0} has used its model after the handler returned{1}. That write or item is lost, or counts "
        + "for another event. The handler must await all work that uses the model.",
        projection,
        position is null ? "" : $" for offset {position}");

    public void Stalled() => log.Error("This node releases the projection {0} until its handler returns.", projection);

    public void NotDisposed(Exception error) => log.Error(error, "Disposing the projection {0} failed.", projection);

    public void Missed(long position) => log.Warning(
        "The projection {0} misses events that were deleted before it got them; the newest had offset {1}. A "
        + "new version gets only the events that remain. If those suffice, set AllowsMissedEvents.",
        projection,
        position);

    public void Restored(long position) => log.Warning(
        "The database was restored. The target of the projection {0} may hold events after offset {1} that the journal "
        + "has lost. Check the target, or rebuild it.",
        projection,
        position);

    public void Interrupted(Exception error) => log.Log(
        error is HarmonyException ? LogLevel.WarningLevel : LogLevel.ErrorLevel,
        error is HarmonyException or InvalidDataException ? null : error,
        "This node cannot run the projection {0} now, and retries: {1}",
        projection,
        error.Message);
}
