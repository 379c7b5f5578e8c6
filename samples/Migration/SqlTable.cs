using System.Text.Json;
using Akka.Configuration;

namespace HarmonyDB.Samples.Migration;

/// <summary>A table of a plugin's mapping. Its names are quoted for SQL.</summary>
internal sealed class SqlTable(string? schema, Config section)
{
    /// <summary>A column, by its key in the plugin's settings.</summary>
    public string this[string key] => Quote(section.GetString($"columns.{key}"));

    /// <summary>Its settings.</summary>
    public string Hocon => $"table-name = {Text(section.GetString("table-name"))}\n" + string.Join(
        '\n', section.GetConfig("columns").AsEnumerable().Select(c => $"columns.{c.Key} = {TextOf(c.Key)}"));

    public string SchemaHocon => schema is null ? "" : $"schema-name = {Text(schema)}";

    public static string Text(string text) => JsonSerializer.Serialize(text);

    /// <summary>The columns of some keys, which spaces separate.</summary>
    public string Columns(string keys) => string.Join(", ", keys.Split(' ').Select(key => this[key]));

    /// <summary>Another table in its schema.</summary>
    public string Beside(string name) => schema is null ? Quote(name) : $"{Quote(schema)}.{Quote(name)}";

    public override string ToString() => Beside(section.GetString("table-name"));

    private static string Quote(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    private string TextOf(string key) => Text(section.GetString($"columns.{key}"));
}
