using System.Text.Json;

namespace HarmonyDB.Testing;

/// <summary>Puts file paths into HOCON, where the backslash of a Windows path would begin an escape.</summary>
public static class HoconPath
{
    /// <summary>The path as a HOCON string, with its quotes.</summary>
    public static string Quote(string path) => JsonSerializer.Serialize(path);
}
