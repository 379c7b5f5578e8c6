using System.Text.RegularExpressions;

namespace HarmonyDB.Cli.Commands.Sql;

/// <summary>
/// Finds the columns and JSON members that a statement reads. It knows no scopes, so a reference without a table's name
/// or alias gets the shapes of all tables in the statement.
/// </summary>
internal sealed partial class ReferenceFinder(SqlTokens tokens, TableShapes tables)
{
    private readonly int[] _tableNames =
        [.. Enumerable.Range(0, tokens.Count).Where(i => tokens.IsName(i) && tables.Contains(tokens.Unquoted(i)))];

    private readonly bool _readsNestedValues = tokens.IndexesOf("JSON_EACH", "JSON_TREE").Any();

    // The columns of USING (...) and of a common table expression are no expressions.
    private readonly HashSet<int> _columnLists =
    [
        .. tokens.IndexesOf("USING").SelectMany(i => tokens.Operand(i, 1)),
        .. tokens.IndexesOf("AS").Where(i => tokens[i + 1] == "(").SelectMany(i => tokens.Operand(i, -1)),
    ];

    public IEnumerable<ValueReference> Find()
    {
        for (int i = 0; i < tokens.Count; i++)
        {
            bool isAlias = tokens[i - 1] is "AS" or ")" or "END" || tokens.IsLiteral(i - 1);
            if (!isAlias && tokens[i - 1] != "." && !_columnLists.Contains(i) && At(i) is { } reference)
            {
                yield return reference;
                i = reference.Last;
            }
        }
    }

    [GeneratedRegex("""(?<=\.")[^"]*(?=")|[^$.\[\]"]+""")]
    private static partial Regex PathStep();

    private ValueReference? At(int first)
    {
        bool isCall = tokens[first] == "JSON_EXTRACT";
        int start = isCall ? first + 2 : first;
        int column = tokens[start + 1] == "." ? start + 2 : start;
        if (!tokens.IsName(column) || tokens[column + 1] == "(")
        {
            return null;
        }

        List<string> path = [];
        int last = column;
        if (isCall)
        {
            if (tokens[column + 1] != "," || !tokens.IsLiteral(column + 2) || tokens[column + 3] != ")")
            {
                return null;
            }

            path.AddRange(StepsOf(column + 2));
            last += 3;
        }

        for (; tokens[last + 1] is "->" or "->>" && tokens.IsLiteral(last + 2); last += 2)
        {
            path.AddRange(StepsOf(last + 2));
        }

        (int before, int after) = (first - 1, last + 1);
        while (tokens[before] == "(" && tokens[after] == ")" && !tokens.IsName(before - 1))
        {
            before--;
            after++;
        }

        bool isUsedAsJson = tokens[last - 1] == "->" || tokens[after] is "->" or "->>";
        string? qualifier = column == start ? null : tokens.Unquoted(start);
        return !isUsedAsJson && ShapesOf(qualifier, tokens.Unquoted(column), path) is [_, ..] shapes
            ? new ValueReference(first, last, before, after, path.Count > 0, shapes)
            : null;
    }

    private IEnumerable<string> StepsOf(int literal) => tokens.Unquoted(literal) is ['$', ..] path
        ? PathStep().Matches(path).Select(step => step.Value)
        : [tokens.Unquoted(literal)];

    private ValueShape[] ShapesOf(string? qualifier, string column, List<string> path)
    {
        int[] named = [.. _tableNames.Where(i => IsQualifier(i) || IsQualifier(tokens[i + 1] == "AS" ? i + 2 : i + 1))];
        IEnumerable<ValueShape> roots = (named is [] ? _tableNames : named)
            .Select(i => tables.Of(tokens.Unquoted(i), column)).OfType<ValueShape>().Distinct();
        if (named is [] && _readsNestedValues)
        {
            roots = roots.SelectMany(root => root.Descendants.Prepend(root));
        }

        ValueShape[] found =
            [.. roots.Select(root => root.Find(path)).OfType<ValueShape>().Where(s => s.Kinds != ValueKinds.None)];

        // A member that is false in all events is stored in none.
        return found is [] && path is not []
            ? [.. roots.Where(root => root.IsAkkaJson).Select(root => root.AbsentMember())]
            : found;

        bool IsQualifier(int index) => tokens.Unquoted(index).Equals(qualifier, StringComparison.OrdinalIgnoreCase);
    }
}
