using System.Text;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;

namespace HarmonyDB.Cli.Commands.Txn;

/// <summary>
/// Splits a line of a transaction into words, as etcdctl does. A word that begins with <c>'</c> is literal, one that
/// begins with <c>"</c> has escapes, and quotes inside any other word are ordinary characters.
/// </summary>
internal static class TxnWords
{
    /// <summary>The words of a line.</summary>
    /// <exception cref="CommandException">A quote is not closed, or an escape is invalid.</exception>
    public static List<TxnWord> Split(string line)
    {
        var words = new List<TxnWord>();
        var at = 0;
        while (true)
        {
            while (at < line.Length && char.IsWhiteSpace(line[at]))
            {
                at++;
            }

            if (at == line.Length)
            {
                return words;
            }

            var isOption = line.AsSpan(at).StartsWith("--", StringComparison.Ordinal);
            var isQuoted = isOption || line[at] is '"' or '\'';
            words.Add(new TxnWord(isQuoted ? Word(line, ref at) : Bare(line, ref at), isOption));
        }
    }

    /// <summary>Reads up to the next white space.</summary>
    /// <exception cref="CommandException">A quote opens inside the word and closes in a later one.</exception>
    public static string Bare(string line, ref int at)
    {
        var start = at;
        while (at < line.Length && !char.IsWhiteSpace(line[at]))
        {
            at++;
        }

        // A shell reads a'b c' as one word and etcdctl as two, which for del is a whole range.
        foreach (var quote in "'\"")
        {
            if (line.AsSpan(start..at).Count(quote) % 2 == 1 && line.AsSpan(at).Count(quote) % 2 == 1)
            {
                throw Problem(line, "a quote opens inside a word; put the quotes around the whole key or value");
            }
        }

        if (line[start] is '\u201c' or '\u201e' or '\u2018' && line.AsSpan(start).ContainsAny("\u201d\u2019")
            && line.AsSpan(start..at).IndexOfAny("\u201d\u2019") < 0)
        {
            throw Problem(line, "typographic quotes do not group words; use \" or '");
        }

        return line[start..at];
    }

    /// <summary>Reads a text in double quotes.</summary>
    /// <param name="line">The line.</param>
    /// <param name="at">Where the quote is; then what follows the closing one.</param>
    /// <exception cref="CommandException">There is no quote, it is not closed, or an escape is invalid.</exception>
    public static string Quoted(string line, ref int at)
    {
        if (at >= line.Length || line[at] != '"')
        {
            throw Problem(line, "a text in double quotes is expected");
        }

        var text = new StringBuilder();
        for (at++; at < line.Length; at++)
        {
            switch (line[at])
            {
                case '"':
                    at++;
                    return text.ToString();
                case '\\':
                    text.Append(Escape(line, ref at));
                    break;
                default:
                    text.Append(line[at]);
                    break;
            }
        }

        throw Problem(line, "a double quote is not closed");
    }

    /// <summary>What is wrong with a line.</summary>
    public static CommandException Problem(string line, string what) =>
        new(ExitCode.Usage, $"in the line '{ByteText.Excerpt(line)}': {what}", "harmony txn --help shows the syntax");

    private static string Word(string line, ref int at)
    {
        var word = new StringBuilder();
        while (at < line.Length && !char.IsWhiteSpace(line[at]))
        {
            if (line[at] == '"')
            {
                word.Append(Quoted(line, ref at));
            }
            else if (line[at] == '\'')
            {
                var end = line.IndexOf('\'', at + 1);
                word.Append(end > 0 ? line[(at + 1)..end] : throw Problem(line, "a single quote is not closed"));
                at = end + 1;
            }
            else
            {
                word.Append(line[at++]);
            }
        }

        return word.ToString();
    }

    private static char Escape(string line, ref int at)
    {
        at++;
        return (at < line.Length ? line[at] : '\0') switch
        {
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            '\\' => '\\',
            '"' => '"',
            _ => throw Problem(line, "after a backslash n, r, t, another backslash or a double quote is expected"),
        };
    }
}
