using System.Text.Json;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Input;
using HarmonyDB.Cli.Output;

namespace HarmonyDB.Cli.Import.Json;

/// <summary>Walks through a JSON document of any size, with one value in memory at a time.</summary>
internal sealed class JsonScanner(InputBuffer input)
{
    /// <summary>The length limit of a record. Escapes can triple a value, and a request has at most 16 MiB.</summary>
    public const int MaxRecordBytes = 49 << 20;

    /// <summary>The current line, from 1.</summary>
    public long LineNumber { get; private set; } = 1;

    /// <summary>Skips white space and returns the next byte, or -1 at the end of the input.</summary>
    public int Peek()
    {
        do
        {
            Advance(input.Buffered.Length - input.Buffered.Span.TrimStart(JsonLayout.Space).Length);
        }
        while (input.Buffered.IsEmpty && input.Fill());
        return input.Buffered.IsEmpty ? -1 : input.Buffered.Span[0];
    }

    /// <summary>Consumes a punctuation character.</summary>
    public void Expect(char character)
    {
        if (Peek() != character)
        {
            throw Invalid(Peek() < 0 ? "the input ends too early" : $"'{character}' is expected");
        }

        Advance(1);
    }

    /// <summary>Enters an array or object, and stops before each of its items, which the caller consumes.</summary>
    /// <returns>The line of each item.</returns>
    public IEnumerable<long> Items(char open, char close)
    {
        Expect(open);
        for (bool isFirst = true; Peek() != close; isFirst = false)
        {
            if (!isFirst)
            {
                Expect(',');
                Peek();
            }

            yield return LineNumber;
        }

        Expect(close);
    }

    /// <summary>Reads one value.</summary>
    public JsonElement ReadValue()
    {
        Peek();
        try
        {
            while (true)
            {
                var reader = new Utf8JsonReader(input.Buffered.Span, isFinalBlock: false, default);
                if (JsonElement.TryParseValue(ref reader, out JsonElement? value))
                {
                    Advance((int)reader.BytesConsumed);
                    return value.Value;
                }

                FillValue();
            }
        }
        catch (JsonException exception)
        {
            LineNumber += exception.LineNumber ?? 0;
            throw Invalid(Reason(exception));
        }
    }

    /// <summary>The parser's message without its positions, which are relative to one value.</summary>
    public static string Reason(JsonException exception) =>
        exception.Message.Split([" LineNumber:", " Change the reader options"], StringSplitOptions.None)[0]
            .TrimEnd('.');

    // Each attempt parses the value from its start, so a large one is retried only after it has doubled.
    private void FillValue()
    {
        int before = input.Buffered.Length;
        if (before > MaxRecordBytes)
        {
            throw Invalid($"the record is longer than {ByteText.Size(MaxRecordBytes)}");
        }

        while (input.Fill() && input.Buffered.Length <= Math.Min(2 * before, MaxRecordBytes))
        {
        }

        if (input.Buffered.Length == before)
        {
            throw Invalid("the input ends too early");
        }
    }

    private CommandException Invalid(string reason) =>
        new(ExitCode.Usage, $"invalid JSON in line {LineNumber}: {reason}", "correct the file, or export it again");

    private void Advance(int count)
    {
        LineNumber += input.Buffered.Span[..count].Count((byte)'\n');
        input.Advance(count);
    }
}
