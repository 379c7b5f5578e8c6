using System.Globalization;

namespace HarmonyDB.Faults.Histories;

/// <summary>
/// The actual history, revision by revision, as a member delivers it at the end to a watch of all keys from the first
/// revision. All responses that clients received are checked against it.
/// </summary>
internal sealed class RevisionHistory
{
    /// <summary>The revision of an empty database; the first write makes the next one.</summary>
    public const long Empty = 1;

    private readonly List<IReadOnlyList<KeyEvent>> _revisions = [];

    private RevisionHistory()
    {
    }

    /// <summary>The last revision.</summary>
    public long Last => Empty + _revisions.Count;

    /// <summary>
    /// What is wrong with the history itself: revisions that are missing or out of order, versions that do not follow
    /// from what was before.
    /// </summary>
    public List<string> Problems { get; } = [];

    /// <summary>The events of a revision; each with what was there before, as the history has it.</summary>
    public IReadOnlyList<KeyEvent> At(long revision) => _revisions[(int)(revision - Empty - 1)];

    /// <summary>Builds it of the events of all keys.</summary>
    /// <param name="events">From the first revision on, in the order in which they were delivered.</param>
    public static RevisionHistory Of(IEnumerable<KeyEvent> events)
    {
        var history = new RevisionHistory();
        var state = new KeyState();
        foreach (var revision in Revisions(events))
        {
            var expected = history.Last + 1;
            if (revision[0].Revision != expected)
            {
                // Whatever comes after a gap could only be misjudged.
                history.Problems.Add(string.Create(
                    CultureInfo.InvariantCulture, $"after revision {history.Last} comes {revision[0].Revision}"));
                break;
            }

            history._revisions.Add([.. revision.Select(e => history.Completed(e, state))]);
            foreach (var told in history.At(expected))
            {
                state.Apply(told);
            }
        }

        return history;
    }

    /// <summary>Where two histories differ first; null if they are the same.</summary>
    public string? DifferenceTo(RevisionHistory other)
    {
        for (var revision = Empty + 1; revision <= Math.Min(Last, other.Last); revision++)
        {
            if (!At(revision).SequenceEqual(other.At(revision)))
            {
                return string.Create(
                    CultureInfo.InvariantCulture,
                    $"revision {revision} is {string.Join(", ", At(revision))}, "
                        + $"and {string.Join(", ", other.At(revision))}");
            }
        }

        return Last == other.Last
            ? null
            : string.Create(
                CultureInfo.InvariantCulture, $"one ends with revision {Last}, the other with {other.Last}");
    }

    private static IEnumerable<List<KeyEvent>> Revisions(IEnumerable<KeyEvent> events)
    {
        List<KeyEvent> revision = [];
        foreach (var told in events)
        {
            if (revision.Count > 0 && revision[0].Revision != told.Revision)
            {
                yield return revision;
                revision = [];
            }

            revision.Add(told);
        }

        if (revision.Count > 0)
        {
            yield return revision;
        }
    }

    private KeyEvent Completed(KeyEvent told, KeyState state)
    {
        var before = state.Find(told.Key);
        var isRight = told.IsDelete
            ? before is not null
            : told.Current.Version == (before?.Version ?? 0) + 1
                && told.Current.CreateRevision == (before?.CreateRevision ?? told.Revision);
        if (!isRight)
        {
            Problems.Add($"{told}, and before it was {before?.ToString() ?? "nothing"}");
        }

        return told with { Previous = before };
    }
}
