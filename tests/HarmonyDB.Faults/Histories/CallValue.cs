using System.Globalization;

namespace HarmonyDB.Faults.Histories;

/// <summary>Values that identify the call that put them.</summary>
internal static class CallValue
{
    /// <summary>A value.</summary>
    /// <param name="call">Number of the call.</param>
    /// <param name="content">What else it says.</param>
    public static string Of(long call, long content) =>
        string.Create(CultureInfo.InvariantCulture, $"{call}:{content}");

    /// <summary>Which call put it; 0 for a value that none can have put.</summary>
    public static long CallOf(string value) =>
        long.TryParse(
                value.AsSpan(0, Math.Max(0, value.IndexOf(':', StringComparison.Ordinal))), NumberStyles.None,
                CultureInfo.InvariantCulture, out var call)
            ? call
            : 0;

    /// <summary>What else it says.</summary>
    public static long ContentOf(string value) =>
        long.Parse(
            value.AsSpan(value.IndexOf(':', StringComparison.Ordinal) + 1),
            NumberStyles.AllowLeadingSign,
            CultureInfo.InvariantCulture);
}
