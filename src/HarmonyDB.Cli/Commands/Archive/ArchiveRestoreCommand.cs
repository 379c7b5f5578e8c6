using System.CommandLine;
using HarmonyDB.Archive;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Commands.Snapshots;
using HarmonyDB.Cli.Output;
using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;

namespace HarmonyDB.Cli.Commands.Archive;

/// <summary><c>harmony archive restore</c>: the first member of a new cluster, at a point in time.</summary>
internal sealed class ArchiveRestoreCommand(CommandHost host, GlobalOptions globals) : ArchiveCommand(host, globals)
{
    private readonly ArchiveTarget _target = new();
    private readonly NewClusterArguments _member = new(needsMember: false);
    private readonly InitialClusterArguments _members = new();
    private readonly Option<string> _dataDir = new("--data-dir")
    {
        Description = "The data directory to create, as in harmony.data-dir. Optional with --config.",
        HelpName = "DIR",
    };

    private readonly Option<bool> _takeOver =
        new("--take-over") { Description = "Let the new cluster continue the archive. Stop the old cluster first." };

    private readonly Option<bool> _force =
        new("--force") { Description = "With --take-over: do not check that the old cluster has stopped uploading." };

    private readonly Option<bool> _skipHashCheck = SnapshotFiles.SkipHashCheckOption(SnapshotFiles.SkipsStateHash);

    public override string[] Examples =>
    [
        "harmony archive restore --config n1.conf --take-over",
        "harmony archive restore s3://backups/shop --data-dir data --time 2026-03-01T14:30:00Z --take-over",
        "harmony archive restore /mnt/archive --data-dir data/n1 --mark before-migration --name n1 "
        + "--initial-cluster n1=http://10.0.0.1:4053,n2=http://10.0.0.2:4053,n3=http://10.0.0.3:4053",
    ];

    public override string Notes =>
        "DIR must be empty or not exist. The default target is the newest state. Restore only one member: the others "
        + "join with empty directories. An application, alone or in Akka.Cluster, needs no member options. A server "
        + "or other listed member needs --config, or --name with --raft-address or --initial-cluster. A failed "
        + "restore leaves nothing behind.";

    protected override Command DescribeOwn()
    {
        Command command = _target.AddTo(
            new Command("restore", "Create a new cluster's data directory from an archive.") { _dataDir, _takeOver });
        Array.ForEach<Option>([_force, _skipHashCheck, .. _member.MemberOptions, _members.List], command.Add);
        return command;
    }

    protected override (string Path, string? Value)[] Overrides(ParseResult arguments) =>
        [("harmony.name", _member.Read(arguments).Name), ("harmony.data-dir", arguments.GetValue(_dataDir))];

    protected override async Task RunAsync(GivenArchive given, ParseResult arguments, CancellationToken token)
    {
        if (arguments.GetValue(_force) && !arguments.GetValue(_takeOver))
        {
            throw new ArgumentException("--force needs --take-over.");
        }

        string directory = arguments.GetValue(_dataDir) ?? given.Node?.DataDirectory
            ?? throw new ArgumentException("Give --data-dir, or --config FILE for the node's data directory.");
        NewClusterOptions member = ReadMember(arguments, given.Node);
        ArchiveRestoreResult result = await _target.RunAsync(Terminal, "restoring", arguments, target =>
            new HarmonyArchive(given.Options).RestoreAsync(directory, Complete(target, member, arguments), token));
        Terminal.WriteLine(IsJson(arguments)
            ? ArchiveTarget.Json(result, withMember: true)
            : $"{ArchiveTarget.Summary(result)} restored to {ByteText.ForLine(directory)}: "
                + $"cluster {result.Member.ClusterId:x16}, member {result.Member.MemberId:x}");
        ExplainStart(member, given.Node, result.Member.ClusterId);
        Terminal.WriteRemark(arguments.GetValue(_takeOver)
            ? "The new cluster continues the archive. Once it has run, do not start the old data directories."
            : "This copy does not write to the archive. If it is to replace the old cluster, stop that and run: "
                + $"harmony archive choose URL --cluster-id {result.Member.ClusterId:x16}");
    }

    private NewClusterOptions ReadMember(ParseResult arguments, NodeSettings? node)
    {
        NewClusterOptions member = _member.Read(arguments);
        member = member with
        {
            Name = member.Name ?? node?.Name,
            ClientUrls = member.ClientUrls ?? node?.Self.ClientUrls,
        };
        if (arguments.GetValue(_members.List) is null)
        {
            return member with
            {
                RaftAddress = member.RaftAddress ?? node?.Self.RaftAddress,
                Joiners = [.. node?.Members.Where(m => m.Name != node.Name).Select(m => m.RaftAddress) ?? []],
            };
        }

        member = member.Name is null
            ? throw new ArgumentException("--initial-cluster needs --name, the member to restore.")
            : NewClusterChecks.Check(_members.Apply(arguments, member));
        return member with
        {
            Joiners = [.. member.InitialCluster!.Where(m => m.Key != member.Name).Select(m => m.Value)],
        };
    }

    private ArchiveRestoreOptions Complete(
        ArchiveRestoreOptions target, NewClusterOptions member, ParseResult arguments) =>
        target with
        {
            TakeOver = arguments.GetValue(_takeOver),
            SkipHashCheck = arguments.GetValue(_skipHashCheck),
            Force = arguments.GetValue(_force),
            Name = member.Name ?? target.Name,
            RaftAddress = member.RaftAddress ?? target.RaftAddress,
            ClientUrls = member.ClientUrls ?? [],
            OtherMembers = member.Joiners,
        };

    private void ExplainStart(NewClusterOptions member, NodeSettings? node, ulong clusterId)
    {
        if (node is { ClusterId: not 0 })
        {
            Terminal.WriteRemark($"harmony.cluster.id pins the old cluster. Set it to {clusterId:x16} on all nodes.");
        }

        bool isAlone = member is { RaftAddress: not null, Joiners: [] } && node is not { Discovery.IsOn: true };
        Terminal.WriteRemark("Next, start one node on this directory. " + (isAlone
            ? "Add others with harmony member add, each with an empty directory and harmony.cluster.join = on."
            : "Then start the others with empty directories."));
        if (member.Name is null || member.RaftAddress is null)
        {
            Terminal.WriteRemark(
                "This directory suits an application, alone or in Akka.Cluster. For a server or other listed member, "
                + "delete it and repeat this command with --config FILE, the file of harmony start.");
        }
    }
}
