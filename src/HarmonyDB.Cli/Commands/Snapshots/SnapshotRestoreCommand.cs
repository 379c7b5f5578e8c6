using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.DataFolder;

namespace HarmonyDB.Cli.Commands.Snapshots;

/// <summary><c>harmony snapshot restore</c>: a member of a new cluster that starts from a snapshot.</summary>
internal sealed class SnapshotRestoreCommand : ICommand
{
    private readonly CommandHost _host;
    private readonly GlobalOptions _globals;
    private readonly Argument<string> _file =
        new("FILE") { Description = "A snapshot of HarmonyDB, or of etcd 3.4 to 3.6." };
    private readonly Option<string> _dataDir = new("--data-dir")
    {
        Description = "The data directory to create, as in harmony.data-dir.",
        HelpName = "DIR",
        Required = true,
    };
    private readonly Option<bool> _skipHashCheck =
        SnapshotFiles.SkipHashCheckOption(SnapshotFiles.SkipsStateHash, SnapshotFiles.SkipsEtcdHash);
    private readonly NewClusterArguments _cluster = new(needsMember: true);
    private readonly InitialClusterArguments _members = new();

    public SnapshotRestoreCommand(CommandHost host, GlobalOptions globals)
    {
        _host = host;
        _globals = globals;
    }

    /// <inheritdoc/>
    public string[] Examples =>
    [
        "harmony snapshot restore monday.snapshot --data-dir data/n1 --name n1 --raft-address 10.0.0.1:4053 "
        + "--client-urls http://10.0.0.1:2379",
        "harmony snapshot restore monday.snapshot --data-dir copy --name n1 --raft-address localhost:4053 "
        + "--keep-revision",
        "harmony snapshot restore monday.snapshot --data-dir data/n1 --name n1 "
        + "--initial-cluster n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380,n3=http://10.0.0.3:2380",
    ];

    /// <inheritdoc/>
    public string Notes =>
        "DIR must be empty or not exist. The new cluster has a new ID. With --initial-cluster, restore every member "
        + "from the same file, then start them: the member whose name sorts first gets the data, and the others copy "
        + "it from there. Without it the cluster has this one member. Start it, then add the others: harmony member "
        + "add ADDRESS, and start each with an empty directory and harmony.cluster.join = on. A failed restore leaves "
        + "nothing behind.";

    /// <inheritdoc/>
    public Command Describe()
    {
        var command = new Command("restore", "Create a data directory of a new cluster from a snapshot.")
        {
            _file, _dataDir, _skipHashCheck,
        };
        _cluster.AddTo(command);
        _members.AddTo(command);
        _globals.RefuseClusterIn(command);
        return command;
    }

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        var folder = arguments.GetRequiredValue(_dataDir);
        var member = await _cluster.RunAsync(_host.Terminal, "restoring", arguments, options => SnapshotFiles.Guard(
            () => SnapshotFile.Restore(
                arguments.GetRequiredValue(_file),
                folder,
                _members.Apply(arguments, options with { SkipHashCheck = arguments.GetValue(_skipHashCheck) }),
                cancellationToken)));
        if (_globals.Format(arguments) == OutputFormat.Json)
        {
            _host.Terminal.WriteLine(JsonReport.Snapshot(member.Content, member));
        }
        else if (member.ClusterId == 0)
        {
            _host.Terminal.WriteLine(
                $"{SnapshotFiles.Summary(member.Content)} verified: {folder} gets them from the member whose name "
                + "sorts first, when both run");
        }
        else
        {
            _host.Terminal.WriteLine(
                $"{SnapshotFiles.Summary(member.Content)} restored to {folder}: "
                + $"cluster {member.ClusterId:x16}, member {member.MemberId:x}");
            SnapshotFiles.PrintEtcd(_host.Terminal, member.Content.Etcd);
        }

        return ExitCode.Success;
    }
}
