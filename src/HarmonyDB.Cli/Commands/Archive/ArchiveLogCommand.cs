using System.CommandLine;
using System.Text;
using System.Text.Json;
using HarmonyDB.Archive;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Output;

namespace HarmonyDB.Cli.Commands.Archive;

/// <summary><c>harmony archive log</c>: the writes, each with a time to restore to in order to undo it.</summary>
internal sealed class ArchiveLogCommand(CommandHost host, GlobalOptions globals) : ArchiveCommand(host, globals)
{
    private const int MaxKeysInLine = 8;

    private readonly Option<DateTimeOffset?> _since = ArchiveTarget.TimeOption("--since", "Begin at this time");
    private readonly Option<DateTimeOffset?> _until = ArchiveTarget.TimeOption("--until", "End at this time");
    private readonly Option<int> _timeline = ArchiveTarget.TimelineOption();
    private readonly Option<string> _stream =
        new("--stream") { Description = "List the writes to this stream (persistence ID).", HelpName = "ID" };

    private readonly Option<string> _prefix =
        new("--prefix") { Description = "List the writes to keys with this prefix.", HelpName = "KEY" };

    public override string[] Examples =>
    [
        "harmony archive log s3://backups/shop --since 2026-03-01T14:00:00Z --stream cart-17",
        "harmony archive log /mnt/archive --key-file archive.key --prefix /harmony/collections/orders/",
    ];

    public override string Notes =>
        "To undo a write and all later ones, restore its timeline to the time in its line, or to the index before "
        + "its own. The log holds requests: also failed ones, retries, and both branches of a transaction.";

    public override bool Lasts => true;

    protected override Command DescribeOwn() =>
        new("log", "List the archived writes, to find a mistake.") { _since, _until, _stream, _prefix, _timeline };

    protected override async Task RunAsync(GivenArchive given, ParseResult arguments, CancellationToken token)
    {
        (DateTimeOffset? since, DateTimeOffset? until) = (arguments.GetValue(_since), arguments.GetValue(_until));
        if (since > until)
        {
            throw new ArgumentException("--since is later than --until.");
        }

        string? stream = arguments.GetValue(_stream);
        byte[]? prefix = arguments.GetValue(_prefix) is { } text ? Encoding.UTF8.GetBytes(text) : null;
        int? timeline = arguments.GetValue(_timeline) is > 0 and var number ? number : null;
        ArchiveContent content = await ArchiveContent.ReadAsync(new ArchiveObjects(given.Options), token);
        var log = new ArchiveLog(content, since, until);
        bool isJson = IsJson(arguments);
        if (!isJson && Terminal.IsInteractive)
        {
            Terminal.WriteLine($"timeline {"index",10}  {"restore point before",-24}  write");
        }

        await foreach (LoggedWrite write in log.ReadAsync(timeline, token))
        {
            token.ThrowIfCancellationRequested();
            LoggedKey[] keys = [.. write.Keys.Where(key => prefix is null ? stream is null : key.Touches(prefix))];
            if (keys.Length > 0 || (stream is null ? prefix is null : write.Stream == stream))
            {
                string? time = write.Before is { } before ? ArchiveRange.Format(before) : null;
                Terminal.WriteLine(isJson
                    ? Json(write, time)
                    : $"{write.Timeline,8} {write.Index,10}  {time ?? "-",-24}  {Text(write, keys)}");
            }
        }
    }

    private static string Text(LoggedWrite write, LoggedKey[] keys)
    {
        string[] shown =
        [
            .. from key in keys.Take(MaxKeysInLine)
               let end = key.End.IsEmpty ? "" : $" .. {(key.End.Span is [0] ? "" : ByteText.ForLine(key.End.Span))}"
               select (key.Kind == write.Kind ? "" : $"{key.Kind} ") + ByteText.ForLine(key.Key.Span) + end,
        ];
        string[] parts =
        [
            write.Kind, string.Join(", ", shown), write.Stream, write.Detail,
            write.Keys.Count > shown.Length ? $"and {write.Keys.Count - shown.Length} more" : "",
            write.Journal.Length > 0 ? $"in journal {write.Journal}" : "",
        ];
        return string.Join(' ', parts.Where(part => part.Length > 0).Select(part => ByteText.ForLine(part)));
    }

    private static string Json(LoggedWrite write, string? time) => JsonSerializer.Serialize(new
    {
        timeline = write.Timeline,
        index = $"{write.Index}",
        time,
        kind = write.Kind,
        keys = write.Keys.Select(key => new { kind = key.Kind, key = key.Key.Memory, range_end = key.End.Memory }),
        journal = write.Journal,
        stream = write.Stream,
        detail = write.Detail,
    });
}
