using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.DataFolder;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.Cli.Commands.Snapshots;

/// <summary><c>harmony recover</c>: a new cluster made from the data directory of one surviving member.</summary>
internal sealed class RecoverCommand(CommandHost host, GlobalOptions globals) : ICommand
{
    private const int MaxPrintedLosses = 50;

    private readonly NewClusterArguments _cluster = new(needsMember: false);
    private readonly Option<bool> _skipHashCheck = SnapshotFiles.SkipHashCheckOption(SnapshotFiles.SkipsStateHash);

    private readonly Option<string> _dataDir = new("--data-dir")
    {
        Description = "The data directory of the surviving member. Without --salvage-to, it is changed in place.",
        HelpName = "DIRECTORY",
        Required = true,
    };

    private readonly Option<string> _salvageTo = new("--salvage-to")
    {
        Description = "For a damaged or quarantined directory: leave it as it is, make the member in this new one, "
            + "and list what may be lost or old. Implies --skip-hash-check.",
        HelpName = "DIRECTORY",
    };

    private readonly Option<bool> _allowAuthOff = new("--allow-auth-off")
    {
        Description = "With --salvage-to: if the user root is lost, turn authentication off instead of failing.",
    };

    private readonly Option<bool> _dryRun = new("--dry-run")
    {
        Description = "Only print where the member's log ends. Of several survivors, take the highest term, then the "
            + "highest index.",
    };

    /// <inheritdoc/>
    public string[] Examples =>
    [
        "harmony recover --data-dir data/n1 --dry-run",
        "harmony recover --data-dir data/n1",
        "harmony recover --data-dir data/n1 --raft-address 10.0.0.7:4053 --client-urls http://10.0.0.7:2379",
        "harmony recover --data-dir data/n1 --salvage-to data/n1-salvaged",
    ];

    /// <inheritdoc/>
    public string Notes =>
        "Only for a cluster that has permanently lost its majority. Stop all its nodes first. "
        + "The member keeps its whole log, and its\n"
        + "name and addresses unless others are given. If the command is interrupted, run it again. "
        + "Then start the member, and have\n"
        + "others join with empty directories: harmony member add ADDRESS, and start each with "
        + "harmony.cluster.join = on.";

    /// <inheritdoc/>
    public Command Describe()
    {
        var command =
            new Command("recover", "Create a new cluster from the data directory of one member.") { _dataDir, _dryRun };
        command.Add(_salvageTo);
        command.Add(_allowAuthOff);
        command.Add(_skipHashCheck);
        _cluster.AddTo(command);
        globals.RefuseClusterIn(command);
        return command;
    }

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        var directory = arguments.GetRequiredValue(_dataDir);
        var isJson = globals.Format(arguments) == OutputFormat.Json;
        var (target, allowAuthOff) = (arguments.GetValue(_salvageTo), arguments.GetValue(_allowAuthOff));
        if (allowAuthOff && target is null)
        {
            throw new CommandException(ExitCode.Usage, "--allow-auth-off needs --salvage-to", "harmony recover --help");
        }

        if (arguments.GetValue(_dryRun))
        {
            var survivor = Guard(() => target is null
                ? DataDirectoryRecovery.Inspect(directory)
                : DataDirectoryRecovery.InspectDamaged(directory, cancellationToken));
            host.Terminal.WriteLine(isJson ? JsonReport.Survivor(survivor) : Describe(survivor));
            return ExitCode.Success;
        }

        if (target is not null)
        {
            var salvaged = await _cluster.RunAsync(host.Terminal, "salvaging", arguments, options => Guard(
                () => DataDirectoryRecovery.Salvage(directory, target, options, allowAuthOff, cancellationToken),
                "a --data-dir with a member's files, and a new directory for --salvage-to"));
            host.Terminal.WriteLine(isJson ? JsonReport.Salvage(salvaged) : Describe(salvaged, target));
            return ExitCode.Success;
        }

        var member = await _cluster.RunAsync(host.Terminal, "recovering", arguments, options => Guard(
            () => DataDirectoryRecovery.Recover(
                directory, options with { SkipHashCheck = arguments.GetValue(_skipHashCheck) }, cancellationToken)));
        host.Terminal.WriteLine(isJson
            ? JsonReport.Snapshot(member.Content, new RestoredMember(member.ClusterId, member.MemberId, member.Content))
            : $"{Describe(member.Before)}\n"
                + $"{SnapshotFiles.Summary(member.Content)} recovered: "
                + $"cluster {member.ClusterId:x16}, member {member.MemberId:x}. Start it as {member.Name} at "
                + $"{member.RaftAddress}.");
        return ExitCode.Success;
    }

    private static string Describe(SalvagedMember salvaged, string target)
    {
        RecoveredMember member = salvaged.Member;
        string[] lines =
        [
            Describe(member.Before),
            .. salvaged.Lines(MaxPrintedLosses),
            $"The whole list is in {salvaged.ReportPath}.",
            $"{SnapshotFiles.Summary(member.Content)} salvaged: cluster {member.ClusterId:x16}, member "
                + $"{member.MemberId:x}. Start it on {target} as {member.Name} at {member.RaftAddress}.",
        ];
        return string.Join('\n', lines.Select(line => ByteText.ForLine(line)));
    }

    private static string Describe(SurvivingMember member) =>
        $"{member.Name}, member {member.MemberId:x} of cluster {member.ClusterId:x16}: "
        + $"the log ends in term {member.LastTerm} "
        + $"at index {member.LastIndex}; up to {member.CommitIndex} it is known to be committed.";

    private static T Guard<T>(
        Func<T> work, string remedy = "the data directory of a member that has run; if it is damaged, --salvage-to")
    {
        try
        {
            return work();
        }
        catch (ArgumentException exception)
        {
            throw new CommandException(ExitCode.Usage, exception.Message, "harmony recover --help", exception);
        }
        catch (DataFolderException exception)
        {
            throw new CommandException(ExitCode.Failed, exception.Message, remedy, exception);
        }
        catch (FileLockedException exception)
        {
            throw new CommandException(ExitCode.Failed, exception.Message,
                "stop the node, then run it again", exception);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new CommandException(
                ExitCode.Failed, exception.Message, "run it again, as the node's user and with free space", exception);
        }
    }
}
