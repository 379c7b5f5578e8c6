using System.Collections.Concurrent;
using System.Text;
using Google.Protobuf;
using HarmonyDB.DataFolder;
using HarmonyDB.Messages;
using HarmonyDB.Persistence;
using HarmonyDB.Raft;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary><c>harmony store check-erased</c> on a log whose uploads were never finished.</summary>
[Trait("Speed", "Slow")]
public sealed class CheckErasedUploadTests : IDisposable
{
    private const int ChunkBytes = 256 << 10;
    private const int HeapBytes = 48 << 20;

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("harmony-uploads-");
    private readonly SystemDisk _disk = new();

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public async Task UnfinishedUploads_OfTwiceTheHeap_AreAllSearched()
    {
        // Each text is compressed, and begins in its upload's second chunk, so only a joined upload shows it.
        byte[][] first = CompressedChunks("first@example.org");
        byte[][] last = CompressedChunks("last@example.org");
        byte[] filler = new byte[ChunkBytes];
        WriteLog(
        [
            [Stage(1, 1, first[1]), Stage(2, 0, last[0])],
            .. Enumerable.Range(3, 2 * HeapBytes / ChunkBytes).Select(upload => new[] { Stage(upload, 0, filler) }),
            [Stage(2, 1, last[1]), Stage(1, 0, first[0])],
        ]);
        ConcurrentQueue<string> lines = [];
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));

        using var harmony = new ChildProcess(
            [
                "dotnet", typeof(HarmonyCommandLine).Assembly.Location, "store", "check-erased", _directory.FullName,
                "first@example.org", "last@example.org", "nobody@example.org",
            ],
            new() { OnLine = lines.Enqueue, Environment = { ["DOTNET_GCHeapHardLimit"] = $"{HeapBytes:x}" } });

        Assert.Equal(1, await harmony.EndedAsync(deadline.Token));
        Assert.Equal(
            [$"{_directory.FullName}: first@example.org", $"{_directory.FullName}: last@example.org"],
            lines.Where(line => line.EndsWith("@example.org", StringComparison.Ordinal)));
    }

    [Fact]
    public void Chunk_ThatCannotBeReadAgain_FailsTheSearch()
    {
        WriteLog([[Stage(1, 0, "one"u8.ToArray())], [Stage(2, 0, "two"u8.ToArray())]]);
        string[] files = Directory.GetFiles(_directory.FullName);
        using var uploads = SplitLogContent.Read(_disk, files, CancellationToken.None).GetEnumerator();
        Assert.True(uploads.MoveNext());

        foreach (string path in files)
        {
            using var file = new FileStream(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
            file.Write(new byte[Math.Min(file.Length, ChunkBytes)]);
        }

        Assert.Throws<IOException>(() => uploads.MoveNext());
    }

    private static byte[][] CompressedChunks(string end)
    {
        byte[] content = Encoding.UTF8.GetBytes(new Random(1).GetHexString(3 * ChunkBytes) + end);
        return [.. new StoredPayload(1, "", content).Compress().Chunk(ChunkBytes)];
    }

    private static Command Stage(long upload, long index, byte[] data) =>
        new() { Stream = new() { Upload = upload, Stage = index, Data = UnsafeByteOperations.UnsafeWrap(data) } };

    private void WriteLog(Command[][] entries)
    {
        using var log = SegmentedLog.Open(
            _disk, _directory.FullName, new LogOptions { OwnerId = 1, SegmentBytes = 8 << 20 });
        foreach (Command[] commands in entries)
        {
            byte[] payload = new CommandBatch { Commands = { commands } }.ToByteArray();
            log.Append(null, [new LogEntry(log.LastIndex + 1, 1, (byte)EntryKind.Command, payload)]);
        }

        log.Flush();
    }
}
