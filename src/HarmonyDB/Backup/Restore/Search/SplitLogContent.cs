using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;

namespace HarmonyDB.DataFolder;

/// <summary>The events and snapshots that a log holds in several entries, each in one piece.</summary>
/// <remarks>
/// It keeps only the place of each chunk, and reads the chunk again when it joins the upload. So one upload is in
/// memory at a time, however many are unfinished.
/// </remarks>
internal static class SplitLogContent
{
    /// <summary>Reads those of the files that are segments of a log.</summary>
    /// <exception cref="IOException">A chunk could not be read again.</exception>
    public static IEnumerable<ReadOnlyMemory<byte>> Read(Disk disk, string[] paths, CancellationToken token)
    {
        var uploads = new UploadParts();

        // An upload may continue in another owner's log, so all logs stay open until the end.
        List<LogRemains> logs = [];
        try
        {
            foreach (UInt128 owner in paths.Select(path => LogRemains.OwnerOf(disk, path)).OfType<UInt128>().Distinct())
            {
                var log = new LogRemains();
                logs.Add(log);
                log.Read(disk, paths, owner, applied: 0, token);
                foreach (ReadOnlyMemory<byte> finished in log.After(0).SelectMany(entry => Add(uploads, log, entry)))
                {
                    yield return finished;
                }
            }

            foreach (ReadOnlyMemory<byte> unfinished in uploads.Rest())
            {
                yield return unfinished;
            }
        }
        finally
        {
            logs.ForEach(log => log.Dispose());
        }
    }

    // Adds an entry's chunks, and returns the uploads that it finishes.
    private static IEnumerable<ReadOnlyMemory<byte>> Add(UploadParts uploads, LogRemains log, LogEntry entry)
    {
        foreach ((int position, StreamCommand command) in UploadCommands(entry).Index())
        {
            if (command.ActionCase == StreamCommand.ActionOneofCase.Stage)
            {
                UploadParts.Chunk chunk = ChunkAt(log, entry.Index, position, command.Data.Length);
                uploads.Add(command.Journal.Span, command.Upload, command.Stage, chunk);
            }
            else
            {
                yield return uploads.Take(command.Journal.Span, command.Upload, command.UploadBytes, command.Data.Span);
            }
        }
    }

    // A method of its own, so that the delegate cannot capture the entry's bytes.
    private static UploadParts.Chunk ChunkAt(LogRemains log, ulong index, int position, int length) =>
        new(length, () => UploadCommands(log.ReadAgain(index)).ElementAt(position).Data.ToByteArray());

    private static IEnumerable<StreamCommand> UploadCommands(LogEntry entry) => entry.Kind != (byte)EntryKind.Command
        ? []
        : CommandBatch.Parser.ParseFrom(entry.Payload.Span).Commands
            .Select(command => command.Stream)
            .Where(command => command is { Upload: not 0 });
}
