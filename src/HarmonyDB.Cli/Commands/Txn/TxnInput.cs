using System.Text.Unicode;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Input;
using HarmonyDB.Cli.Output;

namespace HarmonyDB.Cli.Commands.Txn;

/// <summary>The lines of a transaction, in bounded memory.</summary>
internal sealed class TxnInput(Stream stream, CancellationToken cancellationToken) : IDisposable
{
    // Twice the largest request that a node can be configured to accept.
    private const int MaxBytes = 32 << 20;

    // A program may keep the input open while it waits for the result.
    private static readonly TimeSpan EndTimeout = TimeSpan.FromMilliseconds(250);

    private readonly InputBuffer _bytes = new(stream, cancellationToken);
    private LineReader? _lines;

    // Opened on first use: detecting the encoding waits for input, and the first prompt comes before that.
    private LineReader Lines => _lines ??= Open();

    /// <summary>Reads a line and trims it. One without a line break is rejected: its writer may have died.</summary>
    public string ReadLine()
    {
        Lines.TryPeek(out ReadOnlyMemory<byte> line);
        if (Lines.Input.Consumed + line.Length > MaxBytes)
        {
            throw Rejected(
                $"line {Lines.LineNumber} is too long: the transaction exceeds {ByteText.Size(MaxBytes)}",
                "write fewer or smaller values in one transaction");
        }

        string text = Utf8.IsValid(line.Span) ? ByteText.StrictUtf8.GetString(line.Span) : throw NotUtf8();
        return Lines.Consume(line.Length)
            ? text.Trim()
            : throw Rejected(
                "the input ended in the middle of the transaction",
                "end each of the three parts with an empty line, the last one too");
    }

    /// <summary>Rejects text after the third part: an extra empty line shifts operations to the wrong branch.</summary>
    public void ExpectEnd()
    {
        InputBuffer rest = Lines.Input;
        do
        {
            if (rest.Buffered.Span.ContainsAnyExcept(" \t\r\n\x1a"u8))
            {
                throw Rejected(
                    $"text follows the third part of the transaction, which ends in line {Lines.LineNumber - 1}",
                    "put exactly one empty line after each of the three parts");
            }

            rest.Advance(rest.Buffered.Length);
        }
        while (rest.Consumed < MaxBytes && rest.Fill(EndTimeout));
    }

    /// <summary>The error for input in another encoding.</summary>
    public static CommandException NotUtf8() => Rejected(
        "the transaction has bytes that are not UTF-8",
        "save it as UTF-8; harmony put --hex writes binary keys and values");

    /// <inheritdoc/>
    public void Dispose() => (_lines?.Input ?? _bytes).Dispose();

    private static CommandException Rejected(string problem, string remedy) =>
        new(ExitCode.Usage, $"{problem}; nothing was sent", remedy);

    private LineReader Open()
    {
        InputBuffer text = TextInput.Decode(_bytes, null, cancellationToken);
        text.PeekLine(1);
        return new LineReader(text, MaxBytes, LineReader.UsesCr(text.Buffered.Span));
    }
}
