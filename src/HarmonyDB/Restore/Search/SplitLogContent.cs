using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;

namespace HarmonyDB.DataFolder;

/// <summary>The events and snapshots that a log holds in several entries, each in one piece.</summary>
internal static class SplitLogContent
{
    /// <summary>Reads those of the files that are segments of a log.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> Read(Disk disk, string[] paths, CancellationToken token)
    {
        var uploads = new UploadParts();
        foreach (UInt128 owner in paths.Select(path => LogRemains.OwnerOf(disk, path)).OfType<UInt128>().Distinct())
        {
            using var log = new LogRemains();
            log.Read(disk, paths, owner, applied: 0, token);
            foreach (StreamCommand command in log.After(0).SelectMany(UploadCommands))
            {
                if (command.ActionCase == StreamCommand.ActionOneofCase.Stage)
                {
                    var chunk = new UploadParts.Chunk(command.Data.Length, command.Data.ToByteArray);
                    uploads.Add(command.Journal.Span, command.Upload, command.Stage, chunk);
                }
                else
                {
                    yield return uploads.Take(
                        command.Journal.Span, command.Upload, command.UploadBytes, command.Data.Span);
                }
            }
        }

        foreach (ReadOnlyMemory<byte> unfinished in uploads.Rest())
        {
            yield return unfinished;
        }
    }

    private static IEnumerable<StreamCommand> UploadCommands(LogEntry entry) => entry.Kind != (byte)EntryKind.Command
        ? []
        : CommandBatch.Parser.ParseFrom(entry.Payload.Span).Commands
            .Select(command => command.Stream)
            .Where(command => command is { Upload: not 0 });
}
