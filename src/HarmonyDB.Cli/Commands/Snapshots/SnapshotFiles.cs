using System.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.DataFolder;

namespace HarmonyDB.Cli.Commands.Snapshots;

/// <summary>What the commands that work on snapshot files share.</summary>
internal static class SnapshotFiles
{
    private const long Percent = 100;
    private const int DefaultMaxRequestBytes = 1536 << 10;

    public const string SkipsEtcdHash =
        "Reads a file of etcd without checking its SHA-256, such as member/snap/db of its data directory.";

    public const string SkipsStateHash =
        "Accepts content that does not match its recorded state hash, and so has some wrong data.";

    public static Option<bool> SkipHashCheckOption(params string[] effects) =>
        new("--skip-hash-check") { Description = string.Join(' ', effects) };

    /// <summary>Runs work that reports its progress from 0 to 1, and shows that.</summary>
    public static Task<T> RunAsync<T>(Terminal terminal, string title, Func<Action<double>, T> work) =>
        ProgressDisplay.RunAsync(
            terminal,
            title,
            Percent,
            report => Task.Run(
                () => work(done => report(new TransferProgress((long)(done * Percent), (long)(done * Percent))))),
            unit: "%");

    /// <summary>Such as "3 keys at revision 7", followed by the events if there are streams.</summary>
    public static string Summary(SnapshotContent content) =>
        $"{ByteText.Number(content.Keys)} keys at revision {content.Revision}" + (content.Streams == 0 ? ""
            : $", {ByteText.Count(content.Events, "event")} and {ByteText.Count(content.StreamSnapshots, "snapshot")} "
                + $"of {ByteText.Count(content.Streams, "stream")}");

    /// <summary>Prints what else a snapshot of etcd holds, and warns of values over the default limit.</summary>
    public static void PrintEtcd(Terminal terminal, EtcdSnapshotDetails? etcd)
    {
        if (etcd is null)
        {
            return;
        }

        terminal.WriteLine(
            $"written by etcd; compacted revision: {etcd.CompactedRevision}, leases: {ByteText.Number(etcd.Leases)}, "
            + $"users: {etcd.Users}, roles: {etcd.Roles}, authentication: {(etcd.IsAuthEnabled ? "on" : "off")}");
        if (etcd.LargestValueBytes > DefaultMaxRequestBytes)
        {
            terminal.Error.WriteLine(
                $"warning: the largest value has {etcd.LargestValueBytes} bytes; to write it again, raise "
                + "harmony.limits.max-request-bytes");
        }
    }

    /// <summary>Does something with a snapshot.</summary>
    /// <exception cref="CommandException">
    /// The file is no snapshot or is corrupt, or a file cannot be read or written.
    /// </exception>
    public static T Guard<T>(Func<T> work)
    {
        try
        {
            return work();
        }
        catch (InvalidDataException exception)
        {
            throw new CommandException(ExitCode.Failed, exception.Message,
                "another snapshot; nothing was created from this one", exception);
        }
        catch (Exception exception) when (exception is DataFolderException or ArgumentException)
        {
            throw new CommandException(ExitCode.Usage, exception.Message, "harmony snapshot restore --help", exception);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new CommandException(
                ExitCode.Failed, exception.Message, "files that this user may read and write, and space for them",
                exception);
        }
    }
}
