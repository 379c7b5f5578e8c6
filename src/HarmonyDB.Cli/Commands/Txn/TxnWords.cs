using System.Text;
using HarmonyDB.Cli.Errors;

namespace HarmonyDB.Cli.Commands.Txn;

/// <summary>Takes a line of a transaction apart as a shell would: words between blanks, <c>'…'</c> as it stands, <c>"…"</c> with escapes.</summary>
internal static class TxnWords
{
    /// <summary>The words of a line.</summary>
    /// <exception cref="CommandException">A quote is not closed, or an escape is none.</exception>
    public static List<string> Split(string line)
    {
        var words = new List<string>();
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

            words.Add(Word(line, ref at));
        }
    }

    /// <summary>Reads a text in double quotes.</summary>
    /// <param name="line">The line.</param>
    /// <param name="at">Where the quote is; then what follows the closing one.</param>
    /// <exception cref="CommandException">There is no quote, it is not closed, or an escape is none.</exception>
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
        new(ExitCode.Usage, $"in the transaction's line '{line}': {what}", "harmony txn --help shows how one is written");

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
