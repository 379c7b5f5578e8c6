using System.Globalization;
using System.Text.RegularExpressions;
using Akka.Configuration.Hocon;

namespace HarmonyDB.Configuration;

/// <summary>Writes settings as HOCON that reads back to the same values.</summary>
internal static partial class HoconText
{
    /// <summary>A quoted string. Control and invisible characters are escaped.</summary>
    public static string Quote(string text) => $"\"{string.Concat(text.Select(Escape))}\"";

    /// <summary>An array of quoted strings.</summary>
    public static string List(IEnumerable<string> texts) => $"[{string.Join(", ", texts.Select(Quote))}]";

    /// <summary>Each value in a section, with its full path, in the order of the paths.</summary>
    /// <param name="section">The section.</param>
    /// <param name="revealsSecrets">Whether <see cref="Secrets"/> are written, instead of <c>***</c>.</param>
    public static IEnumerable<(string Path, string Value)> Settings(HoconValue section, bool revealsSecrets = false) =>
        Settings(section, "", revealsSecrets ? Secrets.Reveal : value => value.GetString());

    private static IEnumerable<(string Path, string Value)> Settings(
        HoconValue section, string prefix, Func<HoconValue, string?> textOf) =>
        section.GetObject().Items.OrderBy(item => item.Key, StringComparer.Ordinal).SelectMany(item =>
            item.Value.IsObject()
                ? Settings(item.Value, $"{prefix}{Key(item.Key)}.", textOf)
                : [(prefix + Key(item.Key), Format(item.Value, textOf, isOutermost: true))]);

    private static string Format(HoconValue value, Func<HoconValue, string?> textOf, bool isOutermost = false)
    {
        if (value.IsObject())
        {
            var fields = value.GetObject().Items.Select(item => $"{Key(item.Key)} = {Format(item.Value, textOf)}");
            return $"{{ {string.Join(", ", fields)} }}";
        }

        if (!value.Values.Exists(element => element.IsArray()))
        {
            return textOf(value) is not { } text ? "null" : Word(text);
        }

        string[] items = [.. value.GetArray().Select(item => Format(item, textOf))];
        return isOutermost && items is [['{', ..], ..]
            ? $"[\n  {string.Join("\n  ", items)}\n]"
            : $"[{string.Join(", ", items)}]";
    }

    private static string Key(string key) => key == "include" ? Quote(key) : Word(key);

    private static string Word(string text) => PlainPattern().IsMatch(text) && text != "null" ? text : Quote(text);

    private static string Escape(char c) => c switch
    {
        '"' or '\\' => $"\\{c}",
        _ when char.IsControl(c) || char.GetUnicodeCategory(c) == UnicodeCategory.Format => $"\\u{(int)c:X4}",
        _ => $"{c}",
    };

    [GeneratedRegex(@"^[A-Za-z0-9][A-Za-z0-9_-]*\z")]
    private static partial Regex PlainPattern();
}
