using System.Globalization;
using HarmonyDB.Cli.Commands.Members;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using StatusResponse = HarmonyDB.Server.Etcd.StatusResponse;

namespace HarmonyDB.Cli.Commands.Status;

/// <summary>One member, as <c>harmony status --cluster</c> shows it.</summary>
/// <param name="Member">The member.</param>
/// <param name="Progress">Its lag and last contact.</param>
/// <param name="Leader">The ID of the leader; 0 if there is none.</param>
/// <param name="Error">Why the member did not respond to this process; null if it did or was not asked.</param>
internal sealed record MemberHealth(Member Member, MemberProgress Progress, ulong Leader, string? Error = null)
{
    /// <summary>The member's name, or its ID while it has none.</summary>
    public string Name => MemberId.Name(Member.Id, [Member]);

    /// <summary>The role as printed.</summary>
    public string Role => Member.Id == Leader ? "leader" : Member.IsLearner ? "learner" : "follower";

    /// <summary>The time since the last contact, in its largest unit; <c>-</c> if unknown.</summary>
    public string LastContact => Progress.LastContact switch
    {
        null => "-",
        { Ticks: 0 } => "now",
        { TotalSeconds: < 1 } time => Ago(time.TotalMilliseconds, "ms"),
        { TotalMinutes: < 2 } time => Ago(time.TotalSeconds, "s"),
        { TotalHours: < 2 } time => Ago(time.TotalMinutes, "min"),
        { TotalDays: < 2 } time => Ago(time.TotalHours, "h"),
        { } time => Ago(time.TotalDays, "days"),
    };

    /// <summary>The members on which a node has a report from its leader.</summary>
    public static IEnumerable<MemberHealth> ReportedBy(EndpointReport node) =>
        from member in node.Members
        join progress in node.Status?.ToProgress() ?? [] on member.Id equals progress.MemberId
        select new MemberHealth(member, progress, node.Status!.Leader)
        {
            OthersUseReadLeases = node.Status.MemberProgress.Any(other => other.UsesReadLeases),
        };

    private bool OthersUseReadLeases { get; init; }

    /// <summary>
    /// All members that a node knows. Those without a report from the leader, as during an election, are asked
    /// at their client URLs.
    /// </summary>
    public static Task<MemberHealth[]> AllAsync(EndpointReport node, Func<Uri, Task<EndpointReport>> ask)
    {
        StatusResponse status = node.Status!;
        MemberHealth[] reported = [.. ReportedBy(node)];
        return Task.WhenAll(node.Members.Select(
            async member => Array.Find(reported, known => known.Member.Id == member.Id) ?? await AskAsync(member)));

        async Task<MemberHealth> AskAsync(Member member)
        {
            EndpointReport? own = member.Id == status.Header.MemberId ? node
                : member.ClientUrl(new Uri(node.Endpoint)) is { } url ? await ask(url)
                : null;
            if (own?.Status is { } response && response.Header.MemberId == member.Id)
            {
                long? lag = status.Leader == 0
                    ? null
                    : (long)(status.RaftAppliedIndex - Math.Min(status.RaftAppliedIndex, response.RaftIndex));
                var progress = new MemberProgress(
                    member.Id, lag, TimeSpan.Zero, false, (int)own.SupportedClusterVersion);
                return new MemberHealth(member, progress with { IsDamaged = response.Damage is not "" }, status.Leader);
            }

            string error = own is null ? "it has no usable client URL" : own.Error ?? $"{own.Endpoint} is another node";
            return new MemberHealth(member, new MemberProgress(member.Id, null, null, true, 0), status.Leader, error);
        }
    }

    /// <summary>A sentence about a member that is down.</summary>
    public string DescribeDown() => $"member {Name} is down: " + (Error ?? (Progress.LastContact is null
        ? $"the leader gets no response from {Member.RaftAddress}"
        : $"the leader last heard from {Member.RaftAddress} {LastContact}"));

    /// <summary>Sentences about its incoming snapshot and its read lease, if it has them.</summary>
    public IEnumerable<string> Remarks(IReadOnlyList<Member> members) =>
        new[] { DescribeDamage(), DescribeSnapshot(members), DescribeReadLease() }.OfType<string>();

    private string? DescribeDamage() => Progress.IsDamaged
        ? $"member {Name} has a damaged store; harmony status of its endpoint has the next step"
        : null;

    private string? DescribeReadLease()
    {
        if (Progress.ReadLease is { } lease)
        {
            return $"member {Name} holds {(lease.IsHolder ? "a" : "no")} read lease: {lease.LocalReads} local reads, "
                + $"{lease.Fallbacks} fallbacks; "
                + $"commits have waited {(long)lease.CommitDelay.TotalMilliseconds} ms for it";
        }

        if (OthersUseReadLeases && !Progress.IsDown)
        {
            return $"member {Name} lacks harmony.raft.lease-reads = everywhere, so read leases are off";
        }

        return null;
    }

    private string? DescribeSnapshot(IReadOnlyList<Member> members)
    {
        if (Progress.Snapshot is not { } snapshot)
        {
            return null;
        }

        long total = Math.Max(snapshot.TotalBytes, snapshot.ReceivedBytes);
        string share = snapshot.TotalBytes > 0
            ? $" of about {ByteText.Size(total)} ({(int)(100.0 * snapshot.ReceivedBytes / total)} %)"
            : "";
        return $"member {Name} is receiving a snapshot from {MemberId.Name(snapshot.SenderId, members)}: "
            + ByteText.Size(snapshot.ReceivedBytes) + share;
    }

    private static string Ago(double count, string unit) =>
        string.Create(CultureInfo.InvariantCulture, $"{Math.Floor(count)} {unit} ago");
}
