using System.Text.RegularExpressions;

namespace HarmonyDB.Collections;

/// <summary>A dead letter has its item's id, with a unique suffix if an earlier dead letter has that id.</summary>
internal static partial class DeadLetterIds
{
    /// <summary>Adds a new suffix to an encoded id.</summary>
    public static byte[] Unique(byte[] id) =>
        [.. id.SkipLast(KeyEncoding.TerminatorBytes), .. KeyEncoding.Encode($"#dead-{ItemIds.Next()}").AsSpan(1)];

    public static string ItemIdOf(string deadLetter) => Suffix().Replace(deadLetter, "");

    [GeneratedRegex(@"(?!^)#dead-[0-9a-f]{32}\z")]
    private static partial Regex Suffix();
}
