using System.Text;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Import.Json;
using HarmonyDB.Cli.Import.Tables;
using HarmonyDB.Cli.Input;

namespace HarmonyDB.Cli.Import;

/// <summary>Recognizes the format of an input and reads its records.</summary>
internal sealed class ImportSource(Func<Stream> open, ImportOptions options, ImportWarnings warnings)
{
    private const int SampleBytes = 256 << 10;

    // A producer that pauses, such as tail -f, is not waited for: the lines it has written are the sample.
    private static readonly TimeSpan SampleTimeout = TimeSpan.FromSeconds(2);

    private InputBuffer? _bytes;

    /// <summary>The bytes of the input that the current enumeration has consumed.</summary>
    public long BytesRead => _bytes?.Consumed ?? 0;

    /// <summary>Opens the input and reads it. Blocks while it waits for input.</summary>
    /// <exception cref="CommandException">The input is ambiguous, or cannot be read any further.</exception>
    public IEnumerable<ImportItem> Read(CancellationToken cancellationToken)
    {
        byte[] prefix = Encoding.UTF8.GetBytes(options.Prefix);
        using IEnumerator<ImportItem> items = ReadItems(cancellationToken).GetEnumerator();
        while (MoveNext(items))
        {
            yield return items.Current is ImportRecord record && prefix.Length > 0
                ? record with { Key = [.. prefix, .. record.Key] }
                : items.Current;
        }
    }

    private static bool MoveNext(IEnumerator<ImportItem> items)
    {
        try
        {
            return items.MoveNext();
        }
        catch (InvalidDataException exception)
        {
            throw new CommandException(
                ExitCode.Usage, "the gzip data is corrupt or truncated", "copy or compress the file again", exception);
        }
        catch (DecoderFallbackException exception)
        {
            throw new CommandException(
                ExitCode.Usage,
                "the input has bytes that are invalid in its encoding",
                "name the right --encoding, or save the file as UTF-8",
                exception);
        }
    }

    private IEnumerable<ImportItem> ReadItems(CancellationToken cancellationToken)
    {
        using InputBuffer bytes = _bytes = new InputBuffer(open(), cancellationToken);
        using InputBuffer text = TextInput.Decode(bytes, options.Encoding, cancellationToken);
        text.PeekLine(SampleBytes);
        while (text.Buffered.Length < SampleBytes && text.Fill(SampleTimeout))
        {
        }

        ReadOnlySpan<byte> sample = text.Buffered.Span;
        RejectOwnFormats(sample);
        if (options.Delimiter is null && JsonLayout.FollowsComment(sample))
        {
            throw new CommandException(
                ExitCode.Usage, "the input is JSON below a comment or a code fence",
                "remove the lines around the JSON");
        }

        JsonLayout? layout = options.Delimiter is null ? JsonLayout.Detect(sample) : null;
        if (layout is null && options.Delimiter is null && JsonLayout.IsArrays(sample))
        {
            throw new CommandException(
                ExitCode.Usage, "the input is JSON without objects",
                "write each record as {\"key\": ..., \"value\": ...}, or give --delimiter to read a table");
        }

        if (layout is not null && options.SkippedLines.Count > 0)
        {
            throw new CommandException(ExitCode.Usage, "the input is JSON, and has no rows", "leave --skip-line out");
        }

        IEnumerable<ImportItem> items = layout is not null
            ? new JsonRecordReader(text, layout, options, warnings).Read()
            : new TableRecordReader(text, options, warnings).Read();
        foreach (ImportItem item in items)
        {
            yield return item;
        }
    }

    private static void RejectOwnFormats(ReadOnlySpan<byte> sample)
    {
        if (sample.StartsWith("harmony-dump "u8))
        {
            throw new CommandException(ExitCode.Usage, "the input is the dump of a store file", "harmony store load");
        }

        if (sample.StartsWith("{\"type\":\"journal\",\"format\":"u8))
        {
            throw new CommandException(
                ExitCode.Usage, "the input is the export of a journal", "harmony journal import");
        }

        if (sample.StartsWith("HARMBAK0"u8) || sample.StartsWith("HARMONY0"u8))
        {
            throw new CommandException(
                ExitCode.Usage, "the input is a snapshot or a store file",
                "harmony snapshot restore, or harmony store");
        }
    }
}
