using System.Text;
using Microsoft.Data.Sqlite;

namespace HarmonyDB.Cli.Commands.Sql;

/// <summary>Replaces the functions of SQLite that know the case of ASCII letters only.</summary>
internal static class LetterCase
{
    private const int AnyText = -1;
    private const int AnyCharacter = -2;

    public static void Register(SqliteConnection connection)
    {
        connection.CreateFunction<string?, string?>("lower", text => text?.ToLowerInvariant(), isDeterministic: true);
        connection.CreateFunction<string?, string?>("upper", text => text?.ToUpperInvariant(), isDeterministic: true);
        connection.CreateFunction<string?, string?, bool?>(
            "like", (pattern, text) => IsLike(pattern, text, default(Rune?)), isDeterministic: true);
        connection.CreateFunction<string?, string?, string?, bool?>("like", IsLikeWithEscape, isDeterministic: true);
        connection.CreateCollation("NOCASE", (a, b) => string.CompareOrdinal(Fold(a), Fold(b)));
    }

    // Through the upper case, so that the two lower forms of a Greek sigma are equal.
    private static string Fold(string text) => text.ToUpperInvariant().ToLowerInvariant();

    private static int Fold(Rune letter) => Rune.ToLowerInvariant(Rune.ToUpperInvariant(letter)).Value;

    private static bool? IsLikeWithEscape(string? pattern, string? text, string? escape) =>
        escape?.EnumerateRunes().ToArray() switch
        {
            null => null,
            [var one] => IsLike(pattern, text, one),
            _ => throw new ArgumentException("ESCAPE needs a single character"),
        };

    private static bool? IsLike(string? pattern, string? text, Rune? escape) => pattern is null || text is null
        ? null
        : Parse(pattern, escape) is { } parts && Matches(parts, [.. text.EnumerateRunes().Select(Fold)]);

    // Null if it ends with the escape character.
    private static List<int>? Parse(string pattern, Rune? escape)
    {
        List<int> parts = [];
        bool isEscaped = false;
        foreach (Rune next in pattern.EnumerateRunes())
        {
            if (!isEscaped && next == escape)
            {
                isEscaped = true;
                continue;
            }

            parts.Add((isEscaped, next.Value) switch
            {
                (false, '%') => AnyText,
                (false, '_') => AnyCharacter,
                _ => Fold(next),
            });
            isEscaped = false;
        }

        return isEscaped ? null : parts;
    }

    // After a mismatch, the last % takes one more character.
    private static bool Matches(List<int> pattern, int[] text)
    {
        int part = 0;
        (int Part, int Text)? retry = null;
        for (int next = 0; next < text.Length;)
        {
            if (part < pattern.Count && pattern[part] == AnyText)
            {
                retry = (++part, next + 1);
            }
            else if (part < pattern.Count && (pattern[part] == AnyCharacter || pattern[part] == text[next]))
            {
                (part, next) = (part + 1, next + 1);
            }
            else if (retry is { } from)
            {
                (part, next) = from;
                retry = (part, next + 1);
            }
            else
            {
                return false;
            }
        }

        return pattern.Skip(part).All(rest => rest == AnyText);
    }
}
