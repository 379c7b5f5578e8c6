namespace HarmonyDB.Collections;

/// <summary>A rule has used events. Its own type tells it from an exception with which the rule rejects.</summary>
internal sealed class RuleMisuseException() : InvalidOperationException(
    "A rule cannot append events or read them. Keep what it must know in a collection, and enqueue an item whose "
    + "worker appends.");
