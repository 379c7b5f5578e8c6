using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;
using static HarmonyDB.Messages.StreamResult.Types;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Uploads: content that is larger than a request arrives in chunks, which no reader sees until a last command takes
/// them all. An upload's id is its sender's choice; its chunks are under a number that is never used again.
/// </summary>
internal sealed class UploadWriter(StreamTrees trees, StreamSweeper sweeper)
{
    /// <summary>Stores a chunk.</summary>
    public Outcome Stage(in StreamKey journal, JournalRecord counters, StreamCommand command)
    {
        UploadRecord? open = Find(journal, command.Upload);
        if (open is null && trees[StreamTree.Uploads].Count >= StreamLayout.MaxOpenUploads)
        {
            return Outcome.TooManyUploads;
        }

        if (open?.Bytes + command.Data.Length > StreamLayout.MaxSnapshotBytes)
        {
            return Outcome.Malformed;
        }

        UploadRecord upload = open ?? new UploadRecord(++counters.Number, 0, 0, 0);
        StreamKey chunk = journal.With(upload.Number).With(command.Stage);
        if (!trees[StreamTree.Chunks].TryGet(chunk.Span, out _))
        {
            trees.Put(StreamTree.Chunks, chunk.Span, [], command.Data.Span);
            trees.Put(
                StreamTree.Uploads,
                journal.With(command.Upload).Span,
                [upload.Number, upload.Chunks + 1, Math.Max(upload.End, command.Stage + 1),
                    upload.Bytes + command.Data.Length]);
        }

        return Outcome.Done;
    }

    /// <summary>Drops an upload, unless a chunk has arrived since the leader looked.</summary>
    public void Abandon(in StreamKey journal, StreamCommand command)
    {
        if (Find(journal, command.Upload) is { } upload && upload.Chunks == command.Abandon)
        {
            trees.Delete(StreamTree.Uploads, journal.With(command.Upload).Span);
            sweeper.Add(journal, upload.Number);
        }
    }

    /// <summary>Closes a command's upload. Its chunks are then the caller's to keep or to make garbage.</summary>
    /// <returns>Its number; 0 if the command has none; null if it is not whole, and is dropped.</returns>
    public long? Take(in StreamKey journal, StreamCommand command)
    {
        if (command.Upload == 0 || Find(journal, command.Upload) is not { } upload)
        {
            return command is { Upload: 0, UploadBytes: 0 } ? 0 : null;
        }

        trees.Delete(StreamTree.Uploads, journal.With(command.Upload).Span);
        if (upload.Chunks == upload.End && upload.Bytes == command.UploadBytes)
        {
            return upload.Number;
        }

        sweeper.Add(journal, upload.Number);
        return null;
    }

    /// <summary>A command's whole content, given the number of its upload.</summary>
    public byte[] Join(in StreamKey journal, long number, StreamCommand command)
    {
        byte[] content = new byte[command.UploadBytes + command.Data.Length];
        StreamKey prefix = journal.With(number);
        int length = 0;
        using Cursor chunk = trees[StreamTree.Chunks].OpenCursor();
        for (bool found = chunk.SeekCeiling(prefix.Span);
            found && chunk.Key.StartsWith(prefix.Span);
            found = chunk.Next())
        {
            chunk.Value.CopyTo(content.AsSpan(length));
            length += chunk.Value.Length;
        }

        command.Data.Span.CopyTo(content.AsSpan(length));
        return content;
    }

    private UploadRecord? Find(in StreamKey journal, long id)
    {
        StreamKey key = journal.With(id);
        return trees[StreamTree.Uploads].TryGet(key.Span, out ReadOnlySpan<byte> stored)
            ? UploadRecord.Read(stored)
            : null;
    }
}
