using HarmonyDB.Messages;

namespace HarmonyDB.Watches;

/// <summary>To the hub: push new events to this watcher.</summary>
internal sealed record JoinWatch(Watcher Watcher) : ILocalMessage;

/// <summary>To the hub: this watcher has no reader any more.</summary>
internal sealed record LeaveWatch(Watcher Watcher) : ILocalMessage;

/// <summary>To the hub: send this watcher a progress notice.</summary>
internal sealed record AskWatchProgress(Watcher Watcher) : ILocalMessage;
