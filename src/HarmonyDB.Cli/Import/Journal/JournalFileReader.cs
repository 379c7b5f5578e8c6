using System.Text;
using System.Text.Json;
using HarmonyDB.Cli.Commands.Journal;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Input;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Import.Journal;

/// <summary>Reads and checks a journal's export. Blocks while it waits for input.</summary>
/// <param name="input">The file, plain or compressed. The caller still owns it.</param>
/// <param name="cancellationToken">Ends a waiting read.</param>
internal sealed class JournalFileReader(InputBuffer input, CancellationToken cancellationToken)
{
    private const int MaxLineBytes = 4 << 20;
    private const int MaxNameBytes = 1024;
    private const int MaxTags = 256;
    private const int MaxContentBytes = 1 << 30;
    private const long MaxPosition = 1L << 62;
    private const string ExportAgain = "copy the file again, or make a new one with harmony journal export";

    private LineReader? _lines;
    private long _line;

    /// <summary>
    /// The records from the header to the end, each with its whole content and with all required fields.
    /// </summary>
    /// <exception cref="CommandException">The file is not an export, is invalid, or is incomplete.</exception>
    public IEnumerable<JournalRecord> Read()
    {
        JournalRecord header = ReadHeader();
        yield return header;

        (long position, long events, long streams, long snapshots) = (0, 0, 0, 0);
        bool hasRepairs = false;
        JournalRecord record = ReadWhole();
        for (HashSet<string> rules = []; header.HasRules && record.Type == RecordType.Rule; record = ReadWhole())
        {
            CheckRule(record.Rule, rules);
            yield return record;
        }

        for (; record.Type != RecordType.End; record = ReadWhole())
        {
            if (record.Type == RecordType.Rule)
            {
                throw Invalid("rules must follow the first line, and need format 3 or 4");
            }

            if (record is { Type: RecordType.Repair } or { Skipped: true })
            {
                CheckRepair(header, record);
            }

            if (record.Type == RecordType.Repair)
            {
                hasRepairs = true;
                yield return record;
                continue;
            }

            string? problem = NameProblem(record.Stream, "stream") ?? record switch
            {
                _ when hasRepairs => "the repairs must come last",
                { Type: RecordType.Event } when streams + snapshots > 0 => "an event follows on the streams",
                { Type: RecordType.Event } when !(record.Position > position && record.Position <= header.Position) =>
                    $"the event's position must be above {position}, and at most the journal's {header.Position}",
                { Type: RecordType.Event, SequenceNumber: null or < 1 } => "an event needs a sequence_number from 1",
                { Type: RecordType.Event, Tags.Count: > MaxTags } => $"an event may have {MaxTags} tags at most",
                { Type: RecordType.Snapshot, SequenceNumber: null or < 0 } =>
                    "a snapshot needs a sequence_number from 0",
                { Type: RecordType.Event or RecordType.Snapshot, Data: null } => "it has no data",
                { Type: RecordType.Stream } when !(record.DeletedThrough >= 0
                    && record.DeletedThrough <= record.HighestSequenceNumber) =>
                    "a stream needs a deleted_through from 0 to its highest_sequence_number",
                _ => record.Tags?.Select(tag => NameProblem(tag, "a tag")).FirstOrDefault(found => found is not null),
            };
            if (problem is not null)
            {
                throw Invalid(problem);
            }

            if (record.Type == RecordType.Event)
            {
                position = record.Position!.Value;
                events++;
            }
            streams += record.Type == RecordType.Stream ? 1 : 0;
            snapshots += record.Type == RecordType.Snapshot ? 1 : 0;
            yield return record;
        }

        (long, long, long) counted = (events, streams, snapshots);
        if ((record.Events ?? events, record.Streams ?? streams, record.Snapshots ?? snapshots) != counted)
        {
            throw Invalid(
                $"the file has {events} events, {streams} streams and {snapshots} snapshots, but its last line "
                + "counts others",
                $"{ExportAgain}; after filtering it, remove the counts from the last line");
        }

        yield return ReadLine() is null
            ? record with { Events = events, Streams = streams, Snapshots = snapshots }
            : throw Invalid("the file continues after its end");
    }

    private static string? NameProblem(string? name, string what) =>
        string.IsNullOrEmpty(name) || Encoding.UTF8.GetByteCount(name) > MaxNameBytes
            ? $"{what} must be a text of 1 to {MaxNameBytes} bytes"
            : null;

    private static CommandException NotAnExport() => new(
        ExitCode.Usage, "the input is not the export of a journal",
        "harmony journal export makes one; harmony import reads keys");

    private void CheckRepair(JournalRecord header, JournalRecord record)
    {
        if (!header.HasRepairs)
        {
            throw Invalid($"skipped events and repairs need format {header.Format + 1}");
        }

        if (record is { Type: RecordType.Repair, Repair: not { IsValid: true } })
        {
            throw Invalid("a repair needs a number, a kind and a reason");
        }
    }

    private void CheckRule(ExportedRule? rule, HashSet<string> earlier)
    {
        if ((rule is null ? "it has no rule" : rule.Problem) is { } problem)
        {
            throw Invalid(problem.TrimEnd('.'));
        }

        if (!earlier.Add(rule!.Name!) || earlier.Count > RuleLayout.MaxRules)
        {
            throw Invalid($"a journal has up to {RuleLayout.MaxRules} rules, each with its own name");
        }
    }

    private JournalRecord ReadHeader() => ReadLine() switch
    {
        not { Type: RecordType.Journal } => throw NotAnExport(),
        { Format: not (>= 1 and <= JournalRecord.RepairedFormat + JournalRecord.FormatOfRules) } other =>
            throw Invalid(
                $"this version of harmony does not read format {other.Format}", "the harmony that exported it"),
        { Position: >= 0 and <= MaxPosition } header => header,
        _ => throw Invalid("the journal needs a position from 0 to 2^62"),
    };

    // Joins content that takes several lines.
    private JournalRecord ReadWhole()
    {
        JournalRecord record = ReadRequired();
        if (record.Type is not (RecordType.Rule or RecordType.Event or RecordType.Stream or RecordType.Snapshot
            or RecordType.Repair or RecordType.End))
        {
            throw Invalid($"a line of the type {ByteText.Excerpt(record.Type ?? "null")} is not expected here");
        }

        if (record.Size is not { } size)
        {
            return record;
        }

        byte[] content = size is >= 0 and <= MaxContentBytes
            ? new byte[size]
            : throw Invalid("size must be from 0 to 1 GiB");
        Memory<byte> rest = content;
        for (JournalRecord? part = record; part?.Data is { } data && data.TryCopyTo(rest);)
        {
            rest = rest[data.Length..];
            if (rest.IsEmpty)
            {
                return record with { Data = content };
            }

            part = ReadRequired() is { Type: RecordType.Data } next ? next : null;
        }

        throw Invalid($"the data does not have the {size} bytes that were announced");
    }

    private JournalRecord ReadRequired() =>
        ReadLine() ?? throw new CommandException(
            ExitCode.Usage, $"the file is truncated after line {_line}", ExportAgain);

    // Null at the end of the file.
    private JournalRecord? ReadLine()
    {
        bool isFirst = _line == 0;
        try
        {
            _lines ??= new LineReader(
                TextInput.Decode(input, null, cancellationToken), MaxLineBytes, isCrALineBreak: false);
            ReadOnlyMemory<byte> line;
            while (_lines.TryPeek(out line) && line.Span.Trim(" \t"u8).IsEmpty)
            {
                _lines.Consume(line.Length);
            }

            if (line.IsEmpty)
            {
                return null;
            }

            _line = _lines.LineNumber;
            JournalRecord? record = line.Length <= MaxLineBytes
                ? JsonSerializer.Deserialize(line.Span, JournalJson.Default.JournalRecord)
                : throw new JsonException($"It is longer than {ByteText.Size(MaxLineBytes)}.");
            _lines.Consume(line.Length);
            return record ?? throw new JsonException("It is null.");
        }
        catch (JsonException e)
        {
            bool isLastLine = _lines!.Input.IsComplete && !_lines.Input.Buffered.Span.Contains((byte)'\n');
            if (isFirst)
            {
                throw NotAnExport();
            }

            if (isLastLine)
            {
                throw Invalid("the file is truncated");
            }

            if (e.Path is ['$', '.', .. var field])
            {
                throw Invalid($"the field {ByteText.Excerpt(field)} is invalid");
            }

            throw Invalid("it is not a valid record");
        }
        catch (Exception e) when (e is InvalidDataException or DecoderFallbackException)
        {
            throw new CommandException(
                ExitCode.Usage, $"the file is corrupt or truncated after line {_line}", ExportAgain, e);
        }
    }

    private CommandException Invalid(string problem, string remedy = ExportAgain) =>
        new(ExitCode.Usage, $"line {_line}: {problem}", remedy);
}
