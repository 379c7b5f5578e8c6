using System.Text;

namespace HarmonyDB.Cli.Import;

/// <summary>What the user said about the input. Whatever is null is detected or has a default.</summary>
internal sealed record ImportOptions
{
    /// <summary>The field separator. If it is set, the input is not read as JSON.</summary>
    public string? Delimiter { get; init; }

    /// <summary>The number or name of the key's field.</summary>
    public string? KeyField { get; init; }

    /// <summary>The number or name of the value's field; null for the whole record.</summary>
    public string? ValueField { get; init; }

    /// <summary>Whether the table has a header row. Naming a field implies it.</summary>
    public bool HasHeader { get; init; }

    /// <summary>Whether double quotes are ordinary characters.</summary>
    public bool NoQuotes { get; init; }

    /// <summary>Whether quoted fields may span lines that each look like a row.</summary>
    public bool IsMultiline { get; init; }

    /// <summary>Whether rows that look like a title, a header or totals are data.</summary>
    public bool TakesAllRows { get; init; }

    /// <summary>The numbers of the lines whose rows are left out.</summary>
    public IReadOnlyList<long> SkippedLines { get; init; } = [];

    /// <summary>The encoding of input without a byte order mark; null keeps its bytes.</summary>
    public Encoding? Encoding { get; init; }

    /// <summary>The extension of the file's name in lower case, not counting ".gz"; empty if it has none.</summary>
    public string Extension { get; init; } = "";

    /// <summary>Whether the options show that a record has several fields.</summary>
    public bool ExpectsFields => this is not { KeyField: null or "1", ValueField: null, HasHeader: false };

    /// <summary>The text that is prepended to each key.</summary>
    public string Prefix { get; init; } = "";
}
