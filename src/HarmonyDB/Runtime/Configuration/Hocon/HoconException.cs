namespace HarmonyDB.Configuration.Hocon;

/// <summary>A text is not HOCON, cannot be resolved, or exceeds a limit. The message says where.</summary>
internal sealed class HoconException(string message) : Exception(message);

/// <summary>A text to parse.</summary>
/// <param name="Text">The HOCON.</param>
/// <param name="Path">The full path of its file; null if it is not from a file.</param>
internal sealed record HoconSource(string Text, string? Path = null);

/// <summary>An offset in a source, kept for error messages.</summary>
internal readonly record struct HoconPosition(HoconSource Source, int Offset)
{
    public HoconException Error(string message) => new($"{message} ({this})");

    public override string ToString()
    {
        ReadOnlySpan<char> before = Source.Text.AsSpan(0, Math.Min(Offset, Source.Text.Length));
        string file = Source.Path is null ? "" : $"{Path.GetFileName(Source.Path)}, ";
        return $"{file}line {before.Count('\n') + 1}, column {before.Length - before.LastIndexOf('\n')}";
    }
}
