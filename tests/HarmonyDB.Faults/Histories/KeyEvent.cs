using HarmonyDB.Server.Mvcc;

namespace HarmonyDB.Faults.Histories;

/// <summary>What happened to one key at one revision.</summary>
/// <param name="IsDelete">Whether it was deleted.</param>
/// <param name="Current">The key after it; for one that was deleted only its name and the revision.</param>
/// <param name="Previous">The key before it, if that was asked for and there was one.</param>
internal sealed record KeyEvent(bool IsDelete, KeyVersion Current, KeyVersion? Previous)
{
    /// <summary>The key.</summary>
    public string Key => Current.Key;

    /// <summary>When it happened.</summary>
    public long Revision => Current.ModRevision;

    /// <summary>As a watch has it.</summary>
    public static KeyEvent From(Event told) =>
        new(
            told.Type == Event.Types.EventType.Delete,
            KeyVersion.From(told.Kv),
            told.PrevKv is { } previous ? KeyVersion.From(previous) : null);

    /// <inheritdoc/>
    public override string ToString() => IsDelete ? $"delete of {Key} at {Revision}" : $"put {Current}";
}
