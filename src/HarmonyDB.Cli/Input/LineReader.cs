using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;

namespace HarmonyDB.Cli.Input;

/// <summary>Splits input into lines of bounded length, and counts them.</summary>
/// <param name="input">The text.</param>
/// <param name="maxLineBytes">The length limit of a line.</param>
/// <param name="isCrALineBreak">Whether a lone CR ends a line, as LF and CR LF always do.</param>
internal sealed class LineReader(InputBuffer input, int maxLineBytes, bool isCrALineBreak)
{
    // Beyond this, a line is taken to be endless.
    private const int MaxSkippedBytes = 128 << 20;

    /// <summary>The input, positioned at the start of the next line.</summary>
    public InputBuffer Input => input;

    /// <summary>The number of the next line, from 1.</summary>
    public long LineNumber { get; private set; } = 1;

    /// <summary>Whether most line breaks of <paramref name="text"/> outside quotes are a lone CR.</summary>
    public static bool UsesCr(ReadOnlySpan<byte> text)
    {
        int surplus = 0;
        bool isQuoted = false;
        for (int i = 0; i < text.Length; i++)
        {
            isQuoted ^= text[i] == '"';
            surplus += isQuoted ? 0 : text[i..] switch
            {
                [(byte)'\r', (byte)'\n', ..] => 0,
                [(byte)'\r', ..] => 1,
                [(byte)'\n', ..] => -1,
                _ => 0,
            };
        }

        return surplus > 0 || (text.Contains((byte)'\r') && !text.Contains((byte)'\n'));
    }

    /// <summary>Buffers the next line without consuming it.</summary>
    /// <param name="line">The line without its line break. If it is over the limit, only its beginning.</param>
    /// <returns>False at the end of the input.</returns>
    public bool TryPeek(out ReadOnlyMemory<byte> line)
    {
        int searched = 0;
        int end;
        while ((end = IndexOfBreak(input.Buffered.Span[searched..])) < 0)
        {
            searched = input.Buffered.Length;
            if (searched > maxLineBytes + 1 || !input.Fill())
            {
                line = TrimCr(input.Buffered);
                return searched > 0;
            }
        }

        line = TrimCr(input.Buffered[..(searched + end)]);
        return true;
    }

    /// <summary>Consumes <paramref name="bytes"/> buffered bytes, and the rest of the line they end in.</summary>
    /// <returns>Whether a line break followed, and not the end of the input.</returns>
    /// <exception cref="CommandException">The line does not end.</exception>
    public bool Consume(int bytes)
    {
        ReadOnlySpan<byte> consumed = input.Buffered.Span[..bytes];
        LineNumber += consumed.Count((byte)'\n');
        LineNumber += isCrALineBreak ? consumed.Count((byte)'\r') - consumed.Count("\r\n"u8) : 0;
        input.Advance(bytes);

        long skipped = bytes;
        int end;
        while ((end = IndexOfBreak(input.Buffered.Span)) < 0)
        {
            skipped += input.Buffered.Length;
            input.Advance(input.Buffered.Length);
            if (skipped > MaxSkippedBytes)
            {
                throw new CommandException(
                    ExitCode.Failed,
                    $"line {LineNumber} is too long: it has not ended after {ByteText.Size(MaxSkippedBytes)}",
                    $"use a text file with lines of at most {ByteText.Size(maxLineBytes)}");
            }

            if (!input.Fill())
            {
                return false;
            }
        }

        bool isCr = input.Buffered.Span[end] == '\r';
        input.Advance(end + 1);
        if (isCr && (!input.Buffered.IsEmpty || input.Fill()) && input.Buffered.Span[0] == '\n')
        {
            input.Advance(1);
        }

        LineNumber++;
        return true;
    }

    /// <summary>Whether <paramref name="text"/> is empty or begins with a line break.</summary>
    public bool IsAtLineEnd(ReadOnlySpan<byte> text) =>
        text is [] or [(byte)'\r'] or [(byte)'\r', (byte)'\n', ..] || IndexOfBreak(text[..1]) == 0;

    private static ReadOnlyMemory<byte> TrimCr(ReadOnlyMemory<byte> line) =>
        line.Span is [.., (byte)'\r'] ? line[..^1] : line;

    private int IndexOfBreak(ReadOnlySpan<byte> text) =>
        isCrALineBreak ? text.IndexOfAny((byte)'\n', (byte)'\r') : text.IndexOf((byte)'\n');
}
