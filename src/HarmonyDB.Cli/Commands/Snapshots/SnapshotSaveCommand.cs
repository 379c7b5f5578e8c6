using System.CommandLine;
using System.Security.Cryptography;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Commands.StoreTools;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.DataFolder;
using HarmonyDB.Server.Client;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.Cli.Commands.Snapshots;

/// <summary><c>harmony snapshot save</c>: downloads a snapshot from the first endpoint that delivers one.</summary>
internal sealed class SnapshotSaveCommand(CommandHost host, GlobalOptions globals) : ICommand
{
    private readonly Argument<string> _file = new("FILE")
    {
        Description = "A new file, compressed with gzip if its name ends in .gz; or - for standard output.",
    };

    private readonly Option<bool> _allowStale = new("--allow-stale")
    {
        Description = "Without a quorum, save the member's store as it is. It may lack acknowledged writes.",
    };

    private bool _allowsStale;
    private bool _hasWrittenOutput;

    /// <inheritdoc/>
    public string[] Examples =>
    [
        "harmony snapshot save monday.snapshot",
        "harmony snapshot save monday.snapshot.gz",
        "harmony snapshot save - | zstd > monday.snapshot.zst",
    ];

    /// <inheritdoc/>
    public string Notes =>
        "The node keeps serving. The snapshot has all acknowledged writes, so it needs a quorum. If an endpoint "
        + "fails, the next one is tried. FILE appears when it is complete, verified and flushed. Only its owner can "
        + "read it.";

    /// <inheritdoc/>
    public Command Describe() => new("save", "Save a snapshot of a running node.") { _file, _allowStale };

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        string? path = arguments.GetRequiredValue(_file) is not "-" and var file ? NewFile.FullPath(file) : null;
        await using Stream? output = path is null ? host.OpenBinaryOutput() : null;
        using EtcdClient client = globals.ConnectEtcd(arguments);
        _allowsStale = arguments.GetValue(_allowStale);
        for (int i = 0; ; i++)
        {
            try
            {
                await (output is null
                    ? SaveAsync(client, client.Endpoints[i], path!, globals.Format(arguments), cancellationToken)
                    : DownloadAsync(client, client.Endpoints[i], output, cancellationToken));
                return ExitCode.Success;
            }
            catch (EtcdException exception)
                when (i + 1 < client.Endpoints.Count && !(output is not null && _hasWrittenOutput))
            {
                host.Terminal.WriteRemark(
                    $"warning: {RequestFailure.Of(exception)!.Message}; trying the next endpoint");
            }
            catch (EtcdException exception) when (!_allowsStale
                && RequestFailure.Of(exception) is { Kind: FailureKind.Unavailable, ConnectionRemedy: null } failure)
            {
                throw new CommandException(
                    failure.ExitCode,
                    failure.Message,
                    "again when harmony status shows a leader; or --allow-stale for a member's store as it is, which "
                    + "may lack acknowledged writes",
                    exception);
            }
            catch (InvalidDataException exception)
            {
                throw new CommandException(
                    ExitCode.Failed, $"the download is not a valid snapshot: {exception.Message}",
                    "run the command again", exception);
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                throw new CommandException(
                    ExitCode.Failed, exception.Message, "use a writable directory with space for the snapshot",
                    exception);
            }
        }
    }

    private async Task SaveAsync(
        EtcdClient client, Uri endpoint, string path, OutputFormat format, CancellationToken cancellationToken)
    {
        var disk = new SystemDisk();
        SnapshotContent content = await StoreReplacement.WriteAsync(disk, path, async temporary =>
        {
            await using (var file = new DiskFileStream(disk, temporary))
            {
                await using (Stream? gzip = NewFile.Compress(path, file))
                {
                    await DownloadAsync(client, endpoint, gzip ?? file, cancellationToken);
                }

                file.FlushToDevice();
            }

            // A snapshot that cannot be restored is found now, and not on the day it is needed.
            return await ProgressDisplay.SpinAsync(host.Terminal, "verifying", () => Task.Run(
                () => SnapshotFile.Inspect(temporary, Path.GetDirectoryName(path)!, cancellationToken)));
        });
        host.Terminal.WriteLine(format == OutputFormat.Json
            ? JsonReport.Snapshot(content)
            : $"{SnapshotFiles.Summary(content)} saved to {path}: {ByteText.Size(content.FileBytes)}");
    }

    /// <summary>Copies the stream, and checks that it ends with the SHA-256 of what came before.</summary>
    private async Task DownloadAsync(
        EtcdClient client, Uri endpoint, Stream target, CancellationToken cancellationToken)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        await using var chunks = client.SnapshotAsync(endpoint, new() { AllowStale = _allowsStale }, cancellationToken)
            .GetAsyncEnumerator(cancellationToken);
        bool hasChunk = await chunks.MoveNextAsync();
        long total = hasChunk ? chunks.Current.Blob.Length + (long)chunks.Current.RemainingBytes : 0;
        ReadOnlyMemory<byte> last = await ProgressDisplay.RunAsync(host.Terminal, "downloading", total, CopyAsync, "%");
        if (!last.Span.SequenceEqual(hash.GetHashAndReset()))
        {
            throw new InvalidDataException("its checksum is missing or wrong");
        }

        async Task<ReadOnlyMemory<byte>> CopyAsync(Action<TransferProgress> report)
        {
            ReadOnlyMemory<byte> tail = default;
            for (long copied = 0; hasChunk; hasChunk = await chunks.MoveNextAsync())
            {
                ReadOnlyMemory<byte> chunk = chunks.Current.Blob.Memory;
                byte[] unhashed = [.. tail.Span, .. chunk.Span];
                tail = unhashed.AsMemory(Math.Max(0, unhashed.Length - SHA256.HashSizeInBytes));
                hash.AppendData(unhashed, 0, unhashed.Length - tail.Length);
                _hasWrittenOutput = true;
                target.Write(chunk.Span);
                copied += chunk.Length;
                report(new TransferProgress(Math.Min(100, 100 * copied / Math.Max(1, total)), copied));
            }

            return tail;
        }
    }
}
