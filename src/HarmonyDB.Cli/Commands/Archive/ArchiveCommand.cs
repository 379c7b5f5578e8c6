using System.CommandLine;
using HarmonyDB.Archive;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;
using HarmonyDB.Keyspace;

namespace HarmonyDB.Cli.Commands.Archive;

/// <summary>What the commands that open an archive themselves share: the URL, the keys, and their errors.</summary>
internal abstract class ArchiveCommand(CommandHost host, GlobalOptions globals) : ICommand
{
    private readonly ArchiveArguments _archive = new(host, globals);

    /// <inheritdoc/>
    public abstract string[] Examples { get; }

    /// <inheritdoc/>
    public abstract string Notes { get; }

    /// <inheritdoc/>
    public virtual bool Lasts => false;

    protected Terminal Terminal => host.Terminal;

    protected TimeProvider Clock => host.Time;

    /// <summary>The commands of the group.</summary>
    public static ICommand[] All(CommandHost host, GlobalOptions globals) =>
    [
        new ArchiveStatusCommand(host, globals),
        new ArchiveLogCommand(host, globals),
        new ArchiveVerifyCommand(host, globals),
        new ArchiveRestoreCommand(host, globals),
        new ArchiveMarkCommand(host, globals),
        new ArchiveBaseCommand(host, globals),
        new ArchivePruneCommand(host, globals),
        new ArchiveChooseCommand(host, globals),
        new ArchiveNewKeyCommand(host, globals),
    ];

    /// <inheritdoc/>
    public Command Describe()
    {
        Command command = DescribeOwn();
        _archive.AddTo(command);
        globals.RefuseClusterIn(command, takesDatabase: true);
        return command;
    }

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        try
        {
            await RunAsync(_archive.Read(arguments, Overrides(arguments)), arguments, cancellationToken);
            return ExitCode.Success;
        }
        catch (Exception e) when (Explain(e, arguments.CommandResult.Command.Name) is (int code, string remedy))
        {
            throw new CommandException(code, ByteText.ForLine(e.Message), remedy, e);
        }
    }

    protected bool IsJson(ParseResult arguments) => globals.Format(arguments) == OutputFormat.Json;

    protected abstract Command DescribeOwn();

    /// <summary>The settings of <c>--config</c> that the command's options replace.</summary>
    protected virtual (string Path, string? Value)[] Overrides(ParseResult arguments) => [];

    protected abstract Task RunAsync(GivenArchive given, ParseResult arguments, CancellationToken token);

    private static (int ExitCode, string Remedy)? Explain(Exception error, string command) => error switch
    {
        ArchiveException { Failure: ArchiveFailure.Unavailable } => (ExitCode.Unavailable, ""),
        ArchiveException { Failure: ArchiveFailure.WrongKey } => (ExitCode.Failed, ArchiveArguments.KeyRemedy),
        ArchiveException { Failure: ArchiveFailure.NotRestorable } => (ExitCode.NotFound, "harmony archive status URL"),
        ArchiveException => (ExitCode.Failed, "harmony archive status URL"),
        KeyspaceCorruptException => (ExitCode.Failed, "the release that wrote the archive, or a later one"),
        ConfigurationProblemException or DataFolderException or ArgumentException =>
            (ExitCode.Usage, $"harmony archive {command} --help"),
        IOException or UnauthorizedAccessException =>
            (ExitCode.Failed, "a directory that this user may write, with space for the database"),
        _ => null,
    };
}
