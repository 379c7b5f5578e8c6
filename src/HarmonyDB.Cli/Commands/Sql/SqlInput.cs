using System.Text;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;

namespace HarmonyDB.Cli.Commands.Sql;

/// <summary>Reads statements from standard input, with a prompt on a terminal.</summary>
internal sealed class SqlInput(CommandHost host) : IDisposable
{
    private const int MaxLength = 1 << 20;

    // With the byte order mark in its encoding, the reader stays strict in a file that has one.
    private readonly StreamReader _reader = new(host.OpenInput(), new UTF8Encoding(true, throwOnInvalidBytes: true));
    private TextReader _line = TextReader.Null;

    private bool IsTyped => host.Terminal.IsInputInteractive;

    /// <summary>Blocks until it has a line that begins with a dot, or lines that end with a semicolon.</summary>
    /// <returns>Null at the end of the input.</returns>
    public string? Read()
    {
        var text = new StringBuilder();
        Prompt("sql> ");
        while (ReadCharacter() is >= 0 and var next)
        {
            if (next == 0 || text.Append((char)next).Length > MaxLength)
            {
                throw new CommandException(
                    ExitCode.Usage,
                    $"the input is not SQL text, or has a statement of more than {ByteText.Size(MaxLength)}",
                    "statements in UTF-8, each ended by a semicolon");
            }

            if (next != '\n')
            {
                continue;
            }

            // Comments and blank lines alone end where they are, so that a dot command may follow them.
            string lines = text.ToString().Trim();
            if (lines is ['.', ..] || SQLitePCL.raw.sqlite3_complete($";{lines}") != 0)
            {
                return lines;
            }

            Prompt("...> ");
        }

        Prompt("\n");
        return text.Length > 0 ? text.ToString().Trim() : null;
    }

    public void Dispose() => _reader.Dispose();

    // A lone CR becomes a line feed: it would not end a comment for SQLite.
    private int ReadCharacter()
    {
        if (IsTyped)
        {
            // Only ReadLine handles Enter and Backspace.
            _line = _line.Peek() < 0 && Console.ReadLine() is { } typed ? new StringReader(typed + '\n') : _line;
            return _line.Read();
        }

        try
        {
            int next = _reader.Read();
            return next == '\r' && _reader.Peek() != '\n' ? '\n' : next;
        }
        catch (DecoderFallbackException)
        {
            throw new CommandException(ExitCode.Usage, "the input is not UTF-8", "save the statements as UTF-8");
        }
    }

    private void Prompt(string prompt) => host.Terminal.Error.Write(IsTyped ? prompt : "");
}
