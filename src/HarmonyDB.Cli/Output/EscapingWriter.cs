using System.Globalization;
using System.Text;

namespace HarmonyDB.Cli.Output;

/// <summary>Escapes the characters that could control a terminal. Tabs and line breaks pass.</summary>
/// <param name="inner">The writer that receives the text.</param>
/// <param name="allowsCr">Whether a lone CR passes too, as it must in a value that a program reads.</param>
internal sealed class EscapingWriter(TextWriter inner, bool allowsCr = false) : TextWriter
{
    public override Encoding Encoding => inner.Encoding;

    public override void Write(char value) => Write(value.ToString());

    public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

    public override void Write(string? value) => inner.Write(Escape(value ?? ""));

    public override void WriteLine() => inner.WriteLine();

    public override void WriteLine(string? value) => inner.WriteLine(Escape(value ?? ""));

    public override void Flush() => inner.Flush();

    /// <summary>Returns the text with an escape in place of each control character.</summary>
    private string Escape(string text)
    {
        StringBuilder? escaped = null;
        for (int i = 0; i < text.Length; i++)
        {
            char character = text[i];
            bool passes = character is '\n' or '\t' or (>= ' ' and <= '~')
                || (character == '\r' && (allowsCr || text.AsSpan(i) is [_, '\n', ..]))
                || !Rune.TryCreate(character, out Rune rune) || !ByteText.IsControl(rune);
            if (passes)
            {
                escaped?.Append(character);
                continue;
            }

            escaped ??= new StringBuilder().Append(text, 0, i);
            escaped.Append(character < 0x80 ? "\\x" : "\\u")
                .Append(((int)character).ToString(character < 0x80 ? "x2" : "x4", CultureInfo.InvariantCulture));
        }

        return escaped?.ToString() ?? text;
    }
}
