using System.Text.Json;
using HarmonyDB.Cli.Commands.StoreTools;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Input;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary>An event as it was before a replacement: one line like an export's, with all of its stored data.</summary>
internal static class UndoFile
{
    private const int MaxIdLength = 60;

    /// <summary>A name in the current directory that no file has.</summary>
    public static string NewName(StoredEvent seen)
    {
        string id = string.Concat(
            seen.Stream.Take(MaxIdLength).Select(c => char.IsAsciiLetterOrDigit(c) ? c : '-')).TrimStart('-');
        string stem = $"{(id.Length > 0 ? id : "event")}-{seen.SequenceNumber}";
        return Enumerable.Range(1, int.MaxValue)
            .Select(count => count == 1 ? $"{stem}.undo.jsonl" : $"{stem}.{count}.undo.jsonl")
            .First(name => !Path.Exists(name));
    }

    /// <summary>Writes a new file durably. Only its owner can read it, since the old bytes may be a secret.</summary>
    public static Task WriteAsync(string file, StoredEvent seen, EventReplacement replacement)
    {
        JournalRecord record = JournalRecord.Of(seen) with
        {
            Data = seen.Data,
            Replacement = EventRepairRules.ContentHashOf(seen, replacement),
        };
        return ExportFile.WriteAsync(file, WriteLineAsync);

        async Task<bool> WriteLineAsync(Stream output)
        {
            await JsonSerializer.SerializeAsync(output, record, JournalJson.Default.JournalRecord);
            output.Write("\n"u8);
            return true;
        }
    }

    /// <summary>The content that a file holds for an event, and its <see cref="JournalRecord.Replacement"/>.</summary>
    /// <exception cref="CommandException">It is not an undo file, or that of another event.</exception>
    public static (EventReplacement Old, string? ReplacedBy) Read(string file, StoredEvent seen)
    {
        if (TryParse(file) is not { Type: RecordType.Event, Stream: { } stream, Data: { } data } saved)
        {
            throw new CommandException(
                ExitCode.Usage, $"{file} is not an undo file, or is truncated", "the file that the replacement named");
        }

        if ((stream, saved.SequenceNumber, saved.Timestamp) != (seen.Stream, seen.SequenceNumber, seen.Timestamp))
        {
            throw new CommandException(
                ExitCode.Usage,
                $"{file} holds another event: {saved.SequenceNumber} of {ByteText.Excerpt(stream)}, "
                + $"written at {Timestamps.ForLine(saved.Timestamp ?? 0)}");
        }

        return (new EventReplacement(data) { Tags = saved.Tags ?? [] }, saved.Replacement);
    }

    private static JournalRecord? TryParse(string file)
    {
        using var input = new InputBuffer(TextInput.OpenFile(file), CancellationToken.None);
        try
        {
            JournalRecord? record = JsonSerializer.Deserialize(
                TextInput.Decode(input, null, CancellationToken.None), JournalJson.Default.JournalRecord);
            return record?.Tags?.Any(string.IsNullOrEmpty) == true ? null : record;
        }
        catch (Exception e) when (e is JsonException or InvalidDataException or System.Text.DecoderFallbackException)
        {
            return null;
        }
    }
}
