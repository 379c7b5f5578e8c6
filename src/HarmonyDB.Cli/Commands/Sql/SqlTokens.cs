using System.Globalization;
using System.Text.RegularExpressions;

namespace HarmonyDB.Cli.Commands.Sql;

/// <summary>The tokens of a statement that SQLite has accepted, without its comments.</summary>
internal sealed partial class SqlTokens(string sql)
{
    private readonly Match[] _tokens = [.. Token().Matches(sql).Where(token => !token.Groups["comment"].Success)];

    public int Count => _tokens.Length;

    /// <summary>A token in capitals; empty beyond either end.</summary>
    public string this[int index] => index >= 0 && index < Count ? _tokens[index].Value.ToUpperInvariant() : "";

    /// <summary>A name or a string, without its quotes.</summary>
    public string Unquoted(int index) => this[index] switch
    {
        "" => "",
        [('\'' or '"' or '`' or '[') and var quote, .., _] =>
            _tokens[index].Value[1..^1].Replace($"{quote}{quote}", $"{quote}"),
        _ => _tokens[index].Value,
    };

    /// <summary>Where tokens are in the statement.</summary>
    public Range RangeOf(int first, int last) => _tokens[first].Index..(_tokens[last].Index + _tokens[last].Length);

    public IEnumerable<int> IndexesOf(params string[] tokens) =>
        Enumerable.Range(0, Count).Where(index => tokens.Contains(this[index]));

    public bool IsName(int index) => this[index] is [var first, ..]
        && (char.IsLetter(first) || first is '_' or '"' or '`' or '[') && !IsSeparator(index);

    public bool IsLiteral(int index) => this[index] is ['\'' or (>= '0' and <= '9'), ..] or ['.', _, ..];

    public bool IsString(int index) => this[index] is ['\'', ..];

    /// <summary>The value of the number or Boolean that starts at a token; otherwise null.</summary>
    public double? NumberAt(int index) => this[index] switch
    {
        "FALSE" => 0,
        "TRUE" => 1,
        "-" => -NumberAt(index + 1),
        var text when IsLiteral(index) && double.TryParse(text, CultureInfo.InvariantCulture, out double n) => n,
        _ => null,
    };

    public bool IsReal(int index) => IsLiteral(index) && this[index][0] != '\'' && !this[index].All(char.IsDigit);

    public bool IsArithmetic(int index) => this[index] is "+" or "-" or "*" or "/" or "%";

    public bool IsComparison(int index) =>
        this[index] is "=" or "==" or "<>" or "!=" or "<" or "<=" or ">" or ">=" or "IN" or "IS" or "BETWEEN";

    /// <summary>The parenthesis that closes an opening one.</summary>
    public int ClosingOf(int opening)
    {
        int index = opening;
        for (int depth = 1; depth > 0 && index < Count;)
        {
            depth += this[++index] switch { "(" => 1, ")" => -1, _ => 0 };
        }

        return index;
    }

    /// <summary>The tokens of an operand, from its operator outwards.</summary>
    /// <param name="index">The operator.</param>
    /// <param name="step">-1 for the left operand, and 1 for the right one.</param>
    /// <param name="ends">The arithmetic operators that end the operand.</param>
    public IEnumerable<int> Operand(int index, int step, params string[] ends)
    {
        int depth = 0;
        for (int i = index + step; this[i] != ""; i += step)
        {
            depth += this[i] switch { "(" => step, ")" => -step, _ => 0 };
            if (depth < 0 || (depth == 0 && (IsSeparator(i) || ends.Contains(this[i]))))
            {
                yield break;
            }

            yield return i;
        }
    }

    [GeneratedRegex("""
        (?<comment> --[^\n]* | /\*.*?(\*/|\z) )
        | ('[^']*')+ | ("[^"]*")+ | (`[^`]*`)+ | \[[^\]]*\]
        | \.?[0-9][\w.]* | [\w$]+
        | ->>? | \|\| | << | >> | <> | [<>=!]= | \S
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.Singleline | RegexOptions.ExplicitCapture)]
    private static partial Regex Token();

    private bool IsSeparator(int index) => IsComparison(index) || this[index]
        is "," or ";" or "SELECT" or "DISTINCT" or "AS" or "FROM" or "JOIN" or "ON" or "WHERE" or "GROUP" or "HAVING"
        or "ORDER" or "BY" or "LIMIT" or "UNION" or "AND" or "OR" or "NOT" or "CASE" or "WHEN" or "THEN" or "ELSE";
}
