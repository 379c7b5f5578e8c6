using System.CommandLine;
using Akka.Configuration;
using HarmonyDB.Archive;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Configuration;

namespace HarmonyDB.Cli.Commands.Archive;

/// <summary>Finds an archive and its keys: in the options, else in a node's file, else in the environment.</summary>
internal sealed class ArchiveArguments(CommandHost host, GlobalOptions globals)
{
    public const string KeyRemedy = $"--key-file FILE with one key on each line, {KeyVariable}, or --unencrypted";

    private const string KeyVariable = "HARMONY_ARCHIVE_KEY";

    private const string AnyNode = """
        harmony { name = any, data-dir = unused, cluster { join = off, members-from-akka-cluster = off } }
        harmony.cluster.members = [{ name = any, raft-address = "127.0.0.1:4053" }]
        """;

    private readonly Argument<string> _url = new("URL")
    {
        Description = "A directory, s3://BUCKET/PREFIX or azblob://CONTAINER/PREFIX. Optional with --config.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<string> _config = new("--config", "-c")
    {
        Description = "A node's HOCON file, as for harmony start. Other options override it.",
        HelpName = "FILE",
    };

    private readonly Option<string> _keyFile = new("--key-file")
    {
        Description = $"The archive's keys, one on each line. Or set {KeyVariable} to a key. [env: {KeyVariable}_FILE]",
        HelpName = "FILE",
    };

    private readonly Option<bool> _unencrypted = new("--unencrypted") { Description = "Accept unencrypted objects." };

    public void AddTo(Command command)
    {
        _config.Refuse(string.IsNullOrEmpty, "--config needs the name of a file.");
        command.Add(_url);
        Array.ForEach<Option>([_config, _keyFile, _unencrypted], command.Add);
    }

    /// <summary>Reads the archive's options, and with <c>--config</c> the node's settings.</summary>
    /// <param name="arguments">The command line.</param>
    /// <param name="overrides">The settings that the command's own options replace; null for one not given.</param>
    public GivenArchive Read(ParseResult arguments, (string Path, string? Value)[] overrides)
    {
        if (arguments.GetValue(_config) is not { } file)
        {
            return globals.Database(arguments) is null
                ? new GivenArchive(Complete(new ArchiveOptions(), arguments), null)
                : throw new ArgumentException("--database needs --config FILE. A URL names one database's archive.");
        }

        // Nothing listens here, so a file that is started with --insecure needs no such option.
        overrides =
        [
            .. overrides,
            ("harmony.server.insecure", "on"),
            ("harmony.archive.key-file", arguments.GetValue(_keyFile) is null ? null : ""),
        ];
        Config config = HarmonyConfig.WithOverrides(
            Select(HarmonyConfig.LoadForNode(file, [], Warn), globals.Database(arguments)),
            [.. from setting in overrides where setting.Value is not null select $"{setting.Path}={setting.Value}"],
            Warn);

        // In an application, the ActorSystem says which node it is.
        bool namesNode = globals.Database(arguments) is null || config.HasPath("harmony.name");
        config = namesNode ? config : HarmonyConfig.Parse(AnyNode).WithFallback(config);
        var node = NodeSettings.From(config, options => Complete(options, arguments));
        return new GivenArchive(node.Archive!, namesNode ? node : null);
    }

    private Config Select(Config file, string? database)
    {
        string[] names = DatabaseSetup.NamesIn(file);
        if (database is null && names is not [])
        {
            Warn($"this is about the unnamed database. --database selects one of: {string.Join(", ", names)}");
        }

        return database is null or "" ? file
            : names.Contains(database) ? DatabaseSetup.SectionOf(file, database)
            : throw new ArgumentException($"The file has no section {DatabaseSetup.Databases}.{database}.");
    }

    private void Warn(string text) => host.Terminal.WriteRemark($"warning: {text}");

    private ArchiveOptions Complete(ArchiveOptions options, ParseResult arguments)
    {
        options.Url = arguments.GetValue(_url) switch
        {
            "" => throw new ArgumentException("URL is empty."),
            ['-', '-', ..] option => throw new ArgumentException($"There is no option {option.Split('=')[0]}."),
            null when string.IsNullOrEmpty(options.Url) =>
                throw new ArgumentException("Give the archive's URL, or --config FILE with harmony.archive.url."),
            var url => url ?? options.Url,
        };

        // The first key encrypts what a command writes. The node must read that, so no variable replaces its keys.
        if (arguments.GetValue(_keyFile) is not null || options is { Keys: [], Unencrypted: false })
        {
            options.Keys = ReadKeys(arguments);
        }

        // A file without a key is reported along with its other problems, such as a key file that cannot be read.
        options.Unencrypted |= arguments.GetValue(_unencrypted);
        return options is { Keys: [], Unencrypted: false } && arguments.GetValue(_config) is null
            ? throw new CommandException(ExitCode.Usage, "no key was given", KeyRemedy)
            : options;
    }

    private string[] ReadKeys(ParseResult arguments)
    {
        string? file = arguments.GetValue(_keyFile) ?? host.EnvironmentVariable($"{KeyVariable}_FILE");
        bool isFileAlone = arguments.GetValue(_keyFile) is not null && arguments.GetValue(_config) is not null;
        string[] keys = !isFileAlone && host.EnvironmentVariable(KeyVariable) is { Length: > 0 } key ? [key] : [];
        try
        {
            return string.IsNullOrEmpty(file) ? keys : [.. keys, .. ArchiveOptions.ReadKeyFile(file)];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The message would quote the path, which may be a key by mistake.
            throw new CommandException(ExitCode.Usage, $"the key file cannot be read ({e.GetType().Name})", KeyRemedy);
        }
    }
}

/// <summary>The archive that a command line names.</summary>
/// <param name="Options">Its location and keys.</param>
/// <param name="Node">The settings from <c>--config</c>; null without it.</param>
internal sealed record GivenArchive(ArchiveOptions Options, NodeSettings? Node);
