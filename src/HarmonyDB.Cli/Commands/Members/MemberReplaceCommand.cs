using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Cli.Commands.Members;

/// <summary>
/// <c>harmony member replace</c>: a new node replaces a member. The old one is removed and the new one promoted in one
/// change.
/// </summary>
internal sealed class MemberReplaceCommand : MemberChangeCommand
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    private readonly Argument<string> _id = MemberId.Argument("The member to replace.");
    private readonly Argument<string> _address = AddressArgument();
    private readonly Option<string> _wait = new("--wait")
    {
        Description = "How long to wait until the new node has caught up, such as 10m.",
        HelpName = "DURATION",
        DefaultValueFactory = _ => "10m",
    };

    public MemberReplaceCommand(CommandHost host, GlobalOptions globals)
        : base(host, globals)
    {
    }

    /// <inheritdoc/>
    public override string[] Examples => ["harmony member replace 3 10.0.0.4:4053"];

    /// <inheritdoc/>
    public override string Notes =>
        "Adds a learner and waits until its node (empty data directory, harmony.cluster.join = on) has caught up, "
            + "then promotes it and removes the old member in one change.\nIf interrupted, run it again: it continues "
            + "with the learner at that address.";

    /// <inheritdoc/>
    public override Command Describe() => new("replace", "Replace a member with a new node.") { _id, _address, _wait };

    /// <inheritdoc/>
    public override async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        string address = arguments.GetRequiredValue(_address);
        if (!Durations.TryParse(arguments.GetValue(_wait) ?? "", out TimeSpan patience))
        {
            throw new CommandException(
                ExitCode.Usage, $"--wait '{arguments.GetValue(_wait)}' is not a duration", "--wait 10m");
        }

        using var client = Globals.ConnectEtcd(arguments);
        IReadOnlyList<Member> members = await client.MembersAsync(cancellationToken);
        ulong old = MemberId.Resolve(arguments.GetRequiredValue(_id), members, Host.Terminal);
        if (members.All(m => m.Id != old))
        {
            throw new CommandException(
                ExitCode.NotFound, $"there is no member {MemberId.Text(old)}", "harmony member list");
        }

        // A member's address has the scheme of its peer URL, unless that is tcp.
        Member? replacement = members.FirstOrDefault(
            m => m.RaftAddress.Split("://")[^1].Equals(address, StringComparison.OrdinalIgnoreCase) && m.Id != old);
        if (replacement is { IsLearner: false })
        {
            throw new CommandException(
                ExitCode.Failed, $"member {MemberId.Text(replacement.Id)} at {address} is already a voter, so it "
                    + "cannot replace another; nothing was changed",
                $"the address of a new node; or harmony member remove {MemberId.Text(old)}, "
                    + $"if the cluster is to have one voter less");
        }

        ulong id = replacement?.Id
            ?? (await client.MemberAddAsync(MemberLists.Adding(address, isLearner: true), cancellationToken)).Member.ID;
        if (Globals.Format(arguments) == OutputFormat.Table)
        {
            Host.Terminal.WriteLine(
                $"member {MemberId.Text(id)} added; waiting for its node (harmony.cluster.join = on, "
                + $"raft-address {address})");
        }

        IReadOnlyList<Member> after = await ReplaceAsync(client, old, id, patience, cancellationToken);
        Print(arguments, $"member {MemberId.Text(id)} votes; member {MemberId.Text(old)} removed", after);
        return ExitCode.Success;
    }

    private static async Task<IReadOnlyList<Member>> ReplaceAsync(
        EtcdClient client, ulong old, ulong id, TimeSpan patience, CancellationToken cancellationToken)
    {
        long began = TimeProvider.System.GetTimestamp();
        using var timer = new PeriodicTimer(PollInterval);
        while (true)
        {
            if ((await client.MembersAsync(cancellationToken)).FirstOrDefault(m => m.Id == id) is { IsLearner: false })
            {
                // It existed before, was added as a future voter, and was promoted since this command began.
                return (await client.MemberRemoveAsync(new() { ID = old }, cancellationToken)).Members.ToMembers();
            }

            try
            {
                var replaced = await client.MemberPromoteAsync(new() { ID = id, Replaces = old }, cancellationToken);
                return replaced.Members.ToMembers();
            }
            catch (EtcdException exception)
                when (RequestFailure.Of(exception)!.Kind is FailureKind.NotCaughtUp or FailureKind.Busy)
            {
                if (TimeProvider.System.GetElapsedTime(began) >= patience)
                {
                    throw new CommandException(
                        ExitCode.Unavailable, $"member {MemberId.Text(id)} has not caught up within "
                            + $"{patience.TotalSeconds} s; the old one is still a member",
                        "start the new node, then run the same command again");
                }
            }

            await timer.WaitForNextTickAsync(cancellationToken);
        }
    }
}
