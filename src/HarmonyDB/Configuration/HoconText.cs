using System.Text.Json;

namespace HarmonyDB.Configuration;

/// <summary>Writes values as HOCON. It works in a process that has turned off JSON's reflection.</summary>
internal static class HoconText
{
    public static string Quote(string text) => $"\"{JsonEncodedText.Encode(text)}\"";

    public static string List(IEnumerable<string> texts) => $"[{string.Join(", ", texts.Select(Quote))}]";
}
