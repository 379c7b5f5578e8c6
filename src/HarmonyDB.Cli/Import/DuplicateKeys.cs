using System.IO.Hashing;

namespace HarmonyDB.Cli.Import;

/// <summary>Counts the records that replace an earlier one. It remembers a bounded number of key hashes.</summary>
internal sealed class DuplicateKeys
{
    private const int MaxKeys = 2_000_000;

    private readonly Dictionary<ulong, long> _lines = [];

    /// <summary>The number of records that had the key of an earlier one.</summary>
    public long Count { get; private set; }

    /// <summary>Adds a record. Returns the line of the record that it replaces, if there is one.</summary>
    public long? Add(ImportRecord record)
    {
        ulong hash = XxHash3.HashToUInt64(record.Key);
        bool isKnown = _lines.TryGetValue(hash, out long earlier);
        if (isKnown || _lines.Count < MaxKeys)
        {
            _lines[hash] = record.LineNumber;
        }

        Count += isKnown ? 1 : 0;
        return isKnown ? earlier : null;
    }
}
