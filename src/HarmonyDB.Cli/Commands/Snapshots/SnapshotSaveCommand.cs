using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Commands.StoreTools;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.DataFolder;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.Cli.Commands.Snapshots;

/// <summary><c>harmony snapshot save</c>: what a node holds, in a file, while it runs.</summary>
internal sealed class SnapshotSaveCommand : ICommand
{
    private readonly CommandHost _host;
    private readonly GlobalOptions _globals;
    private readonly Argument<string> _file = new("FILE") { Description = "The file to write. One that exists is not overwritten." };

    public SnapshotSaveCommand(CommandHost host, GlobalOptions globals)
    {
        _host = host;
        _globals = globals;
    }

    /// <inheritdoc/>
    public string[] Examples => ["harmony snapshot save monday.snapshot", "harmony snapshot save --endpoints n2:2379 monday.snapshot"];

    /// <inheritdoc/>
    public string Notes =>
        "The node goes on serving. It is the first endpoint's state, which may lag behind the leader's. FILE appears when it is whole, verified and flushed.";

    /// <inheritdoc/>
    public Command Describe() => new("save", "Writes everything that a node holds to a file.") { _file };

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        var path = Path.GetFullPath(arguments.GetRequiredValue(_file));
        if (File.Exists(path))
        {
            throw new CommandException(ExitCode.Usage, $"{path} exists already", "harmony snapshot save with another name");
        }

        try
        {
            var content = await SaveAsync(path, arguments, cancellationToken);
            _host.Terminal.WriteLine(_globals.Format(arguments) == OutputFormat.Json
                ? JsonReport.Snapshot(content)
                : $"{ByteText.Number(content.Keys)} keys at revision {content.Revision} saved to {path}: {ByteText.Size(content.FileBytes)}");
            return ExitCode.Success;
        }
        catch (InvalidDataException exception)
        {
            throw new CommandException(ExitCode.Failed, $"what came is no snapshot: {exception.Message}", "harmony snapshot save once more", exception);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new CommandException(ExitCode.Failed, exception.Message, "a folder that this user may write to, with space for the snapshot", exception);
        }
    }

    private async Task<SnapshotContent> SaveAsync(string path, ParseResult arguments, CancellationToken cancellationToken)
    {
        var disk = new SystemDisk();
        return await StoreReplacement.WriteAsync(disk, path, async temporary =>
        {
            using var client = _globals.Connect(arguments);
            await using (var file = new DiskFileStream(disk, temporary))
            {
                await foreach (var part in client.SnapshotAsync(cancellationToken))
                {
                    file.Write(part.Data.Span);
                }

                file.FlushToDevice();
            }

            // What cannot be restored is found out now, and not on the day that it is needed.
            return SnapshotFile.Inspect(temporary, Path.GetDirectoryName(path)!, cancellationToken);
        });
    }
}
