using System.CommandLine;
using HarmonyDB.Cli.Output;
using HarmonyDB.DataFolder;

namespace HarmonyDB.Cli.Commands.Snapshots;

/// <summary>The options that the restore commands and <c>recover</c> share.</summary>
/// <param name="needsMember">Whether the name must be given, as there is no old member to take it from.</param>
internal sealed class NewClusterArguments(bool needsMember)
{
    private readonly Option<string> _name = new("--name")
    {
        Description = "The member's name, as in harmony.name.",
        HelpName = "NAME",
        Required = needsMember,
    };

    private readonly Option<string> _raftAddress = new("--raft-address")
    {
        Description = "The member's raft-address (host:port), as in its configuration.",
        HelpName = "ADDRESS",
    };

    private readonly Option<string[]> _clientUrls = new("--client-urls")
    {
        Description = "The member's client URLs, such as http://10.0.0.1:2379.",
        HelpName = "URL",
        AllowMultipleArgumentsPerToken = true,
    };

    private readonly Option<bool> _keepRevision = new("--keep-revision")
    {
        Description = "Keep the revision and the history, for a copy that you only read. By default the revision moves "
            + "ahead and the history is compacted, so that no client sees a revision twice.",
    };

    private readonly Option<bool> _advanceRevision = new("--advance-revision")
    {
        Description = "Move the revision ahead also for a snapshot of etcd, which keeps it by default.",
    };

    private readonly Option<long> _bumpRevision = new("--bump-revision")
    {
        Description = "Raise the revision by at least N. A revision that is kept rises by exactly N.",
        HelpName = "N",
    };

    private readonly Option<bool> _markCompacted = new("--mark-compacted")
    {
        Description = "Compact the history up to the new revision, also if the revision is kept.",
    };

    /// <summary>The options that describe the member.</summary>
    public Option[] MemberOptions => [_name, _raftAddress, _clientUrls];

    public void AddTo(Command command)
    {
        Option[] options = [.. MemberOptions, _keepRevision, _advanceRevision, _bumpRevision, _markCompacted];
        foreach (Option option in options)
        {
            command.Add(option);
        }
    }

    /// <summary>Runs the work with the given options, and shows its progress.</summary>
    public Task<T> RunAsync<T>(
        Terminal terminal, string title, ParseResult arguments, Func<NewClusterOptions, T> work) =>
        SnapshotFiles.RunAsync(terminal, title, progress => work(Read(arguments) with { Progress = progress }));

    public NewClusterOptions Read(ParseResult arguments) => new()
    {
        Name = arguments.GetValue(_name),
        RaftAddress = arguments.GetValue(_raftAddress),
        ClientUrls = arguments.GetValue(_clientUrls) is { Length: > 0 } urls ? urls : null,
        BumpRevision = arguments.GetValue(_bumpRevision),
        MarkCompacted = arguments.GetValue(_markCompacted),
        KeepRevision = arguments.GetValue(_keepRevision),
        AdvanceRevision = arguments.GetValue(_advanceRevision),
    };
}
