using System.Diagnostics;

namespace HarmonyDB.Client;

/// <summary>Marks work that no request of the application waits for. Its database calls are not traced.</summary>
internal static class BackgroundWork
{
    private static readonly AsyncLocal<bool> Marked = new();

    /// <summary>Whether the caller is such work.</summary>
    public static bool IsCurrent => Marked.Value;

    /// <summary>Marks the rest of the calling async method, and detaches it from the trace that started it.</summary>
    public static void Begin()
    {
        Marked.Value = true;
        Activity.Current = null;
    }

    /// <summary>Lifts the mark for the rest of the calling async method, which runs the application's code.</summary>
    public static void End() => Marked.Value = false;
}
