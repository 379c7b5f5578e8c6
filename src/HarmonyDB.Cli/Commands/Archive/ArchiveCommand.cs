using System.CommandLine;
using HarmonyDB.Archive;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;
using HarmonyDB.Keyspace;

namespace HarmonyDB.Cli.Commands.Archive;

/// <summary>What the commands under <c>harmony archive</c> share: the URL, the keys, and their errors.</summary>
internal abstract class ArchiveCommand(CommandHost host, GlobalOptions globals) : ICommand
{
    private const string KeyVariable = "HARMONY_ARCHIVE_KEY";
    private const string KeyRemedy = $"--key-file FILE with one key on each line, {KeyVariable}, or --unencrypted";

    private readonly Argument<string> _url =
        new("URL") { Description = "A directory, s3://BUCKET/PREFIX or azblob://CONTAINER/PREFIX." };

    private readonly Option<string> _keyFile = new("--key-file")
    {
        Description = $"The archive's keys, one on each line. Or set {KeyVariable} to a key. [env: {KeyVariable}_FILE]",
        HelpName = "FILE",
    };

    private readonly Option<bool> _unencrypted = new("--unencrypted") { Description = "Accept unencrypted objects." };

    /// <inheritdoc/>
    public abstract string[] Examples { get; }

    /// <inheritdoc/>
    public abstract string Notes { get; }

    /// <inheritdoc/>
    public virtual bool Lasts => false;

    protected Terminal Terminal => host.Terminal;

    /// <summary>The commands of the group.</summary>
    public static ICommand[] All(CommandHost host, GlobalOptions globals) =>
    [
        new ArchiveStatusCommand(host, globals),
        new ArchiveLogCommand(host, globals),
        new ArchiveVerifyCommand(host, globals),
        new ArchiveRestoreCommand(host, globals),
        new ArchivePruneCommand(host, globals),
        new ArchiveChooseCommand(host, globals),
        new ArchiveNewKeyCommand(host, globals),
    ];

    /// <inheritdoc/>
    public Command Describe()
    {
        Command command = DescribeOwn();
        command.Add(_url);
        command.Add(_keyFile);
        command.Add(_unencrypted);
        globals.RefuseClusterIn(command);
        return command;
    }

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        try
        {
            await RunAsync(ReadOptions(arguments), arguments, cancellationToken);
            return ExitCode.Success;
        }
        catch (Exception e) when (Explain(e, arguments.CommandResult.Command.Name) is (int code, string remedy))
        {
            throw new CommandException(code, ByteText.ForLine(e.Message), remedy, e);
        }
    }

    protected bool IsJson(ParseResult arguments) => globals.Format(arguments) == OutputFormat.Json;

    protected abstract Command DescribeOwn();

    protected abstract Task RunAsync(ArchiveOptions options, ParseResult arguments, CancellationToken token);

    private static (int ExitCode, string Remedy)? Explain(Exception error, string command) => error switch
    {
        ArchiveException { Failure: ArchiveFailure.Unavailable } => (ExitCode.Unavailable, ""),
        ArchiveException { Failure: ArchiveFailure.WrongKey } => (ExitCode.Failed, KeyRemedy),
        ArchiveException { Failure: ArchiveFailure.NotRestorable } => (ExitCode.NotFound, "harmony archive status URL"),
        ArchiveException => (ExitCode.Failed, "harmony archive status URL"),
        KeyspaceCorruptException => (ExitCode.Failed, "the release that wrote the archive, or a later one"),
        ConfigurationProblemException or DataFolderException or ArgumentException =>
            (ExitCode.Usage, $"harmony archive {command} --help"),
        IOException or UnauthorizedAccessException =>
            (ExitCode.Failed, "a directory that this user may write, with space for the database"),
        _ => null,
    };

    private ArchiveOptions ReadOptions(ParseResult arguments)
    {
        string? file = arguments.GetValue(_keyFile) ?? host.EnvironmentVariable($"{KeyVariable}_FILE");
        string[] keys = host.EnvironmentVariable(KeyVariable) is { Length: > 0 } key ? [key] : [];
        try
        {
            keys = string.IsNullOrEmpty(file) ? keys : [.. keys, .. ArchiveOptions.ReadKeyFile(file)];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The message would quote the path, which may be a key by mistake.
            throw new CommandException(ExitCode.Usage, $"the key file cannot be read ({e.GetType().Name})", KeyRemedy);
        }

        (string url, bool isUnencrypted) = (arguments.GetRequiredValue(_url), arguments.GetValue(_unencrypted));
        return url.Length == 0 ? throw new ArgumentException("URL is empty.")
            : keys is [] && !isUnencrypted ? throw new CommandException(ExitCode.Usage, "no key was given", KeyRemedy)
            : new ArchiveOptions { Url = url, Keys = keys, Unencrypted = isUnencrypted };
    }
}
