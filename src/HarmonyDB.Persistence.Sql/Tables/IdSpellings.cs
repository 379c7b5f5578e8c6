namespace HarmonyDB.Persistence.Sql;

/// <summary>
/// Finds persistence ids that a database takes as one, and HarmonyDB as two. The default collations of SQL Server and
/// MySQL ignore case and trailing spaces.
/// </summary>
/// <param name="table">The table, for the message.</param>
/// <param name="areOne">Asks the database whether it has rows that match both spellings.</param>
internal sealed class IdSpellings(TableName table, Func<string, string, Task<bool>> areOne)
{
    private readonly HashSet<string> _seen = [];
    private readonly Dictionary<string, List<string>> _similar = [];

    /// <summary>Notes an id.</summary>
    /// <exception cref="MoveException">The database takes it for an earlier one.</exception>
    public ValueTask AddAsync(string id) => _seen.Add(id) ? AddNewAsync(id) : default;

    public bool Contains(string id) => _seen.Contains(id);

    /// <summary>The refusal of two spellings.</summary>
    public MoveException Conflict(string one, string other) => new(
        $"The table {table} takes '{one}' and '{other}' as one persistence id, and HarmonyDB as two. Give the id one "
        + "spelling in the application and in all of the plugins' tables.");

    private async ValueTask AddNewAsync(string id)
    {
        string folded = id.TrimEnd(' ').ToUpperInvariant();
        if (!_similar.TryGetValue(folded, out List<string>? others))
        {
            _similar[folded] = [id];
            return;
        }

        foreach (string other in others)
        {
            if (await areOne(id, other).ConfigureAwait(false))
            {
                throw Conflict(other, id);
            }
        }

        others.Add(id);
    }
}
