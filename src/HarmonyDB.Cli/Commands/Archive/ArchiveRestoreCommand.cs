using System.CommandLine;
using HarmonyDB.Archive;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Commands.Snapshots;
using HarmonyDB.Cli.Output;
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
        Description = "The data directory to create, as in harmony.data-dir.",
        HelpName = "DIR",
        Required = true,
    };

    private readonly Option<bool> _takeOver =
        new("--take-over") { Description = "Let the new cluster continue the archive. Stop the old cluster first." };

    public override string[] Examples =>
    [
        "harmony archive restore s3://backups/shop --data-dir data --time 2026-03-01T14:30:00Z --take-over",
        "harmony archive restore /mnt/archive --data-dir data/n1 --mark before-migration --name n1 "
        + "--initial-cluster n1=http://10.0.0.1:4053,n2=http://10.0.0.2:4053,n3=http://10.0.0.3:4053",
    ];

    public override string Notes =>
        "DIR must be empty or not exist. The default target is the newest state. Restore only one member: the others "
        + "join with empty directories. An application, alone or in Akka.Cluster, needs no member options. A listed "
        + "member needs --name, and --raft-address or --initial-cluster. A failed restore leaves nothing behind.";

    protected override Command DescribeOwn()
    {
        Command command = _target.AddTo(
            new Command("restore", "Create a new cluster's data directory from an archive.") { _dataDir, _takeOver });
        Array.ForEach<Option>([.. _member.MemberOptions, _members.List], command.Add);
        return command;
    }

    protected override async Task RunAsync(ArchiveOptions options, ParseResult arguments, CancellationToken token)
    {
        string directory = arguments.GetRequiredValue(_dataDir);
        ArchiveRestoreResult result = await _target.RunAsync(Terminal, "restoring", arguments, target =>
            new HarmonyArchive(options).RestoreAsync(directory, WithMember(target, arguments), token));
        Terminal.WriteLine(IsJson(arguments)
            ? ArchiveTarget.Json(result, withMember: true)
            : $"{ArchiveTarget.Summary(result)} restored to {ByteText.ForLine(directory)}: "
                + $"cluster {result.Member.ClusterId:x16}, member {result.Member.MemberId:x}");
        bool isAlone = _member.Read(arguments).RaftAddress is not null && arguments.GetValue(_members.List) is null;
        Terminal.WriteRemark("Next, start one node on this directory. " + (isAlone
            ? "Add others with harmony member add, each with an empty directory and harmony.cluster.join = on."
            : "Then start the others with empty directories."));
        Terminal.WriteRemark(arguments.GetValue(_takeOver)
            ? "The new cluster continues the archive. Do not start the old data directories again."
            : "This copy does not write to the archive. If it is to replace the old cluster, stop that and run: "
                + $"harmony archive choose URL --cluster-id {result.Member.ClusterId:x16}");
    }

    private ArchiveRestoreOptions WithMember(ArchiveRestoreOptions target, ParseResult arguments)
    {
        NewClusterOptions member = _member.Read(arguments);
        if (arguments.GetValue(_members.List) is not null)
        {
            member = member.Name is null
                ? throw new ArgumentException("--initial-cluster needs --name, the member to restore.")
                : NewClusterChecks.Check(_members.Apply(arguments, member));
        }

        return target with
        {
            TakeOver = arguments.GetValue(_takeOver),
            Name = member.Name ?? target.Name,
            RaftAddress = member.RaftAddress ?? target.RaftAddress,
            ClientUrls = member.ClientUrls ?? [],
            OtherMembers = [.. member.InitialCluster?.Where(m => m.Key != member.Name).Select(m => m.Value) ?? []],
        };
    }
}
