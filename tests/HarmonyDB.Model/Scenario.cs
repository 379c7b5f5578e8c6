namespace HarmonyDB.Model;

/// <summary>
/// A part of what can happen, with bounds that let the exploration get deep there. Everything at once would be
/// exhausted nowhere: each kind of event that is possible multiplies the states at every depth.
/// </summary>
/// <param name="Name">Its name on the command line.</param>
/// <param name="Meaning">What it is about.</param>
/// <param name="Bounds">How far it goes.</param>
internal sealed record Scenario(string Name, string Meaning, Bounds Bounds)
{
    private static readonly Bounds Quiet = new()
    {
        Entries = 0,
        ConfigurationChanges = 0,
        Faults = 0,
        Heartbeats = 0,
        Reads = 0,
        SlowDisks = false,
        PreVote = false,
        CheckQuorum = false,
        Starts = ["elected"],
    };

    private static readonly Bounds Delegating = Quiet with { Delegates = [3], Entries = 1, Terms = 0, InFlight = 8 };

    private static readonly Bounds Leasing =
        Quiet with { ReadLeases = true, Starts = ["leased", "spare"], Terms = 0, InFlight = 8 };

    /// <summary>All scenarios.</summary>
    public static IReadOnlyList<Scenario> All { get; } =
    [
        new(
            "election",
            "who is elected, with a fault",
            Quiet with { Starts = ["blank"], Faults = 1, SlowDisks = true }),
        new(
            "pre-vote",
            "elections with pre-vote and check-quorum, with a fault",
            Quiet with { Starts = ["blank"], Faults = 1, PreVote = true, CheckQuorum = true }),
        new(
            "overwrite",
            "logs that differ are brought together; figure 8 of the paper",
            Quiet with { Starts = ["diverged"] }),
        new("overwrite-disk", "the same with slow disks", Quiet with { Starts = ["diverged"], SlowDisks = true }),
        new("replication", "entries travel, with a fault", Quiet with { Entries = 2, Faults = 1, Terms = 1 }),
        new(
            "replication-disk",
            "the same with slow disks",
            Quiet with { Entries = 1, Faults = 1, Terms = 1, SlowDisks = true }),
        new("succession", "entries travel while leaders change", Quiet with { Entries = 2 }),
        new(
            "reads",
            "read indexes while leaders change",
            Quiet with { Reads = 1, Entries = 1, Terms = 1, InFlight = 8 }),
        new(
            "reads-steady",
            "read indexes of a leader that stays, some asked again",
            Quiet with { Reads = 2, Entries = 1, Terms = 0 }),
        new(
            "reads-membership",
            "read indexes while voters are removed and added",
            Quiet with { Starts = ["elected", "learner"], Reads = 1, ConfigurationChanges = 1, Terms = 1 }),
        new(
            "reads-reelection",
            "a read index that was requested before the leader restarted and was elected again",
            Quiet with { Reads = 1, Faults = 1, Terms = 1, InFlight = 4 }),
        new(
            "membership",
            "voters are removed, one by one and through joint configurations",
            Quiet with { ConfigurationChanges = 2 }),
        new("membership-crash", "the same with a fault", Quiet with { ConfigurationChanges = 1, Faults = 1 }),
        new(
            "snapshots",
            "logs are discarded, and snapshots installed",
            Quiet with { Compactions = 1, Entries = 1, Heartbeats = 1, Terms = 1 }),
        new(
            "snapshots-steady",
            "the same while the leader stays, with a fault",
            Quiet with { Compactions = 1, Entries = 1, Heartbeats = 1, Faults = 1, Terms = 0 }),
        new(
            "transfer",
            "leadership is handed over, with pre-vote and check-quorum",
            Quiet with { Transfers = 1, Entries = 1, PreVote = true, CheckQuorum = true }),
        new(
            "delegation",
            "a follower or a learner is asked to commit, while leaders change",
            Delegating with { Starts = ["elected", "learner", "diverged"], Terms = 1 }),
        new(
            "delegation-reads",
            "a read on any member while a follower may be ahead of the leader, with a fault",
            Delegating with { Reads = 1, Faults = 1 }),
        new(
            "delegation-disk",
            "the same with slow disks and heartbeats instead of the fault",
            Delegating with { Reads = 1, Heartbeats = 2, SlowDisks = true }),
        new(
            "delegation-membership",
            "a follower commits while voters are removed",
            Delegating with { Reads = 1, ConfigurationChanges = 1, Terms = 1 }),
        new(
            "leases",
            "read leases are granted while an entry travels, with slow disks and a fault",
            Leasing with { Starts = ["elected", "leased"], Entries = 1, Reads = 1, Faults = 1, SlowDisks = true }),
        new("leases-succession", "read leases while leaders change", Leasing with { Terms = 1, Transfers = 1 }),
        new("leases-delegation", "read leases while a follower commits", Leasing with { Entries = 2, Delegates = [2] }),
        new(
            "leases-membership",
            "read leases while voters are removed or leases are switched off, and leaders change",
            Leasing with { Starts = ["leased"], ConfigurationChanges = 1, Terms = 1 }),
        new(
            "witness",
            "a witnessed read while leaders change",
            Quiet with { WitnessedRead = true, Entries = 1, Terms = 1, Starts = ["elected", "learner"] }),
        new(
            "witness-delegation",
            "a witnessed read while a follower may be ahead of the leader, with a fault",
            Delegating with { WitnessedRead = true, Faults = 1 }),
        new(
            "witness-membership",
            "a witnessed read while voters are removed and added, and leaders change",
            Quiet with { WitnessedRead = true, Starts = ["elected", "learner"], ConfigurationChanges = 1, Terms = 1 }),
        new(
            "lone-joining",
            "a lone voter reads without a message while others join or replace it",
            Quiet with { Starts = ["alone"], ConfigurationChanges = 1, Terms = 1 }),
        new(
            "lone-crash",
            "the same while an entry travels, with slow disks and a fault",
            Quiet with { Starts = ["alone"], ConfigurationChanges = 1, Entries = 1, Faults = 1, SlowDisks = true }),
        new(
            "lone-leaving",
            "voters leave until one reads without a message, while a follower may be ahead of the leader",
            Delegating with { Starts = ["learner", "elected"], Delegates = [2], ConfigurationChanges = 1, Terms = 1 }),
        new("everything", "all of it at once, from every start", new Bounds()),
    ];

    /// <summary>The scenario of a name.</summary>
    /// <exception cref="FormatException">There is none.</exception>
    public static Scenario Named(string name) => All.FirstOrDefault(scenario => scenario.Name == name)
        ?? throw new FormatException(
            $"'{name}' is no scenario; there are {string.Join(", ", All.Select(scenario => scenario.Name))}.");
}
