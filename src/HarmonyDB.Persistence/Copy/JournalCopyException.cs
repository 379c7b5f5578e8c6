namespace HarmonyDB.Persistence;

/// <summary>A <see cref="JournalCopy"/> has run to its end, and the copy differs from the source.</summary>
public sealed class JournalCopyException : InvalidOperationException
{
    /// <summary>The most entries in <see cref="Differences"/>.</summary>
    internal const int MaxDifferences = 100;

    private const int DifferencesInMessage = 5;

    internal JournalCopyException(JournalCopyProgress totals, long ids, IReadOnlyList<string> differences)
        : base(
            $"The copy differs from the source in {ids} of {totals.PersistenceIds} persistence ids: "
            + $"{string.Join("; ", differences.Take(DifferencesInMessage))}. If a payload differs, bind its type to "
            + "the serializer that the application uses, and copy into an empty journal. If the application still "
            + "uses the source, purge an id that the source no longer has.")
    {
        Totals = totals;
        DifferentIds = ids;
        Differences = differences;
    }

    /// <summary>What the run has done.</summary>
    public JournalCopyProgress Totals { get; }

    /// <summary>The number of persistence ids that differ.</summary>
    public long DifferentIds { get; }

    /// <summary>The first difference of each of up to 100 of them, with its id, sequence number and offset.</summary>
    public IReadOnlyList<string> Differences { get; }
}
