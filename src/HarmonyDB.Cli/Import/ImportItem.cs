namespace HarmonyDB.Cli.Import;

/// <summary>What a reader found at one position of the input.</summary>
/// <param name="LineNumber">The line on which it begins, from 1.</param>
internal abstract record ImportItem(long LineNumber);

/// <summary>A key and its value.</summary>
internal sealed record ImportRecord(long LineNumber, byte[] Key, byte[] Value) : ImportItem(LineNumber);

/// <summary>A record that cannot be written, and the reason.</summary>
internal sealed record BadLine(long LineNumber, string Problem) : ImportItem(LineNumber);
