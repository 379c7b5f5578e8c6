using System.Text;
using HarmonyDB.Cli.Errors;
using Spectre.Console;
using Spectre.Console.Rendering;

namespace HarmonyDB.Cli.Output;

/// <summary>
/// Standard output and standard error. Control characters are escaped on both. Colors, boxes and progress bars appear
/// only on a terminal.
/// </summary>
/// <remarks>Not thread-safe.</remarks>
internal sealed class Terminal
{
    // Wide enough that no cell is wrapped when a program reads the table.
    private const int UnboundedWidth = 2000;

    private readonly string _newLine;

    public Terminal(TextWriter output, TextWriter error, bool isInteractive)
    {
        Out = new EscapingWriter(output, allowsCr: !isInteractive);
        Error = new EscapingWriter(error);
        IsInteractive = isInteractive;
        _newLine = output.NewLine;
        Ansi = AnsiConsole.Create(new AnsiConsoleSettings
        {
            Ansi = isInteractive ? AnsiSupport.Detect : AnsiSupport.No,
            ColorSystem = isInteractive ? ColorSystemSupport.Detect : ColorSystemSupport.NoColors,
            Interactive = isInteractive ? InteractionSupport.Detect : InteractionSupport.No,
            Out = new AnsiConsoleOutput(output),
        });
        if (!isInteractive)
        {
            Ansi.Profile.Width = UnboundedWidth;
        }
    }

    /// <summary>Standard output, for results.</summary>
    public TextWriter Out { get; }

    /// <summary>Standard error, for errors, warnings and progress.</summary>
    public TextWriter Error { get; }

    /// <summary>Whether standard output is a terminal.</summary>
    public bool IsInteractive { get; }

    /// <summary>Whether standard input is a terminal.</summary>
    public bool IsInputInteractive { get; init; }

    /// <summary>Whether standard error is a terminal.</summary>
    public bool IsErrorInteractive { get; init; }

    /// <summary>Standard output for Spectre.Console. It escapes nothing.</summary>
    public IAnsiConsole Ansi { get; }

    /// <summary>The streams of this process.</summary>
    public static Terminal System()
    {
        Console.OutputEncoding = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
        return new Terminal(Console.Out, Console.Error, !Console.IsOutputRedirected)
        {
            IsInputInteractive = !Console.IsInputRedirected,
            IsErrorInteractive = !Console.IsErrorRedirected,
        };
    }

    /// <summary>Reads a line from the keyboard without showing it. Only if <see cref="IsInputInteractive"/>.</summary>
    /// <exception cref="CommandException">The user pressed Ctrl+C.</exception>
    public string ReadSecret(string prompt)
    {
        Console.TreatControlCAsInput = true;
        try
        {
            Error.Write(prompt);
            var secret = new StringBuilder();
            while (Console.ReadKey(intercept: true) is { Key: not ConsoleKey.Enter } key)
            {
                if (key.KeyChar == '\u0003')
                {
                    throw new CommandException(ExitCode.Interrupted, "interrupted");
                }

                if (key.Key == ConsoleKey.Backspace)
                {
                    secret.Length -= secret.Length == 0 ? 0 : char.IsLowSurrogate(secret[^1]) ? 2 : 1;
                }
                else if (!char.IsControl(key.KeyChar))
                {
                    secret.Append(key.KeyChar);
                }
            }

            return secret.ToString();
        }
        finally
        {
            Console.TreatControlCAsInput = false;
            Error.WriteLine();
        }
    }

    /// <summary>Prints a part of a result.</summary>
    /// <exception cref="CommandException">The output cannot be written.</exception>
    public void Write(string text) => Guard(() => Out.Write(text));

    /// <summary>Prints a line of results.</summary>
    /// <exception cref="CommandException">The output cannot be written.</exception>
    public void WriteLine(string line) => Guard(() => Out.WriteLine(line));

    /// <summary>Prints a line on standard output. If that fails, the command continues.</summary>
    public void WriteNotice(string line) => TryWrite(Out, line);

    /// <summary>Prints a line on standard error. If that fails, the command continues.</summary>
    public void WriteRemark(string line) => TryWrite(Error, line);

    /// <summary>Prints what went wrong.</summary>
    public void WriteError(string what) => TryWrite(Error, "error: " + what);

    /// <summary>Prints what the user can do about an error, unless it is empty.</summary>
    public void WriteRemedy(string remedy)
    {
        if (remedy.Length > 0)
        {
            TryWrite(Error, "  try: " + remedy);
        }
    }

    /// <summary>
    /// Prints a table: in a box if that fits the terminal, otherwise as aligned columns. One that is too wide for the
    /// terminal loses its empty columns, and continues below with its first column repeated. In a pipe a row is a line.
    /// </summary>
    /// <param name="columns">The headings. One that begins with <c>&gt;</c> is right-aligned.</param>
    /// <param name="rows">The cells, one for each heading. They are never read as markup.</param>
    /// <exception cref="CommandException">The output cannot be written.</exception>
    /// <remarks>A column whose heading ends with <c>?</c> is left out if all its cells are empty.</remarks>
    public void WriteTable(IReadOnlyList<string> columns, IEnumerable<IReadOnlyList<string>> rows)
    {
        IReadOnlyList<string>[] given = [.. rows];
        int[] shown =
        [
            .. Enumerable.Range(0, columns.Count)
                .Where(i => !columns[i].EndsWith('?') || given.Any(row => row[i].Length > 0)),
        ];
        columns = [.. shown.Select(i => columns[i].TrimEnd('?'))];
        string[][] cells = [.. given.Select(row => shown.Select(i => ByteText.ForLine(row[i])).ToArray())];
        int[] widths = Widths(columns, cells);
        int[] all = [.. Enumerable.Range(0, columns.Count)];
        if (!IsInteractive || columns.Count <= 4 || Fits(all))
        {
            WriteCells(columns, cells, mayBox: true);
            return;
        }

        List<List<int>> parts = [[0]];
        foreach (int i in all.Skip(1).Where(i => cells.Any(row => row[i].Length > 0)))
        {
            if (parts[^1].Count > 1 && !Fits([.. parts[^1], i]))
            {
                parts.Add([0]);
            }

            parts[^1].Add(i);
        }

        foreach (List<int> part in parts)
        {
            Write(part == parts[0] ? "" : _newLine);
            WriteCells(Pick(columns), [.. cells.Select(Pick)], mayBox: parts.Count == 1);

            string[] Pick(IReadOnlyList<string> row) => [.. part.Select(i => row[i])];
        }

        bool Fits(int[] part) => part.Sum(i => widths[i] + 2) - 2 <= Ansi.Profile.Width;
    }

    private static int[] Widths(IReadOnlyList<string> columns, string[][] cells) =>
        [.. columns.Select((column, i) => cells.Select(row => row[i]).Append(column.TrimStart('>')).Max(Width))];

    private void WriteCells(IReadOnlyList<string> columns, string[][] cells, bool mayBox)
    {
        string[] headings = [.. columns.Select(column => column.TrimStart('>'))];
        int[] widths = Widths(columns, cells);
        int contentWidth = widths.Sum();
        bool isBoxed = IsInteractive && mayBox && contentWidth + (3 * widths.Length) < Ansi.Profile.Width;
        int gap = contentWidth + (2 * (widths.Length - 1)) <= (IsInteractive ? Ansi.Profile.Width : 80) ? 2 : 1;
        if (!IsInteractive || (!isBoxed && contentWidth + widths.Length <= Ansi.Profile.Width))
        {
            WriteLine(string.Join(_newLine, cells.Prepend(headings).Select(Align)));
            return;
        }

        // Spectre wraps the cells that do not fit.
        var table = new Table
        {
            Border = isBoxed || (mayBox && widths.Length <= 4) ? TableBorder.Rounded : TableBorder.None,
        };
        foreach ((int i, string heading) in headings.Index())
        {
            table.AddColumn(
                new TableColumn(new Text(heading)) { Alignment = IsNumber(i) ? Justify.Right : Justify.Left });
        }

        Array.ForEach(cells, row => table.AddRow(row.Select(cell => (IRenderable)new Text(cell))));
        Guard(() => Ansi.Write(table));

        bool IsNumber(int column) => columns[column].StartsWith('>');

        string Align(string[] row) => string.Join(new string(' ', gap), row.Select((cell, i) =>
        {
            string padding = new(' ', widths[i] - Width(cell));
            return IsNumber(i) ? padding + cell : cell + padding;
        })).TrimEnd();
    }

    private static int Width(string cell) => new Segment(cell).CellCount();

    private static void Guard(Action write)
    {
        try
        {
            write();
        }
        catch (IOException exception)
        {
            throw new CommandException(
                ExitCode.Failed,
                $"the output cannot be written: {exception.Message}",
                "redirect it elsewhere; the command's change may have been made already",
                exception);
        }
    }

    private static void TryWrite(TextWriter writer, string line)
    {
        try
        {
            writer.WriteLine(line);
        }
        catch (IOException)
        {
            // There is nowhere left to report it.
        }
    }
}
