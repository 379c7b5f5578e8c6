using Akka.Actor;
using Akka.Cluster;
using HarmonyDB.Configuration;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Node;

/// <summary>Explains which members a node is waiting for while its cluster has not bootstrapped.</summary>
/// <remarks>Thread-safe.</remarks>
/// <param name="system">The node's ActorSystem.</param>
/// <param name="setup">The database's setup.</param>
/// <param name="knowsCluster">Whether the node has heard of a bootstrapped cluster.</param>
internal sealed class MemberShortage(ActorSystem system, DatabaseSetup setup, Func<bool> knowsCluster)
{
    private static readonly TimeSpan FirstReminder = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ReminderInterval = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Advice on how to run the database on this node alone. Empty unless the node lacks the database's role and has no
    /// other seed node.
    /// </summary>
    public static string SingleNodeRemedy(ActorSystem system, DatabaseSetup setup) =>
        setup is { WhyDataless: not null, Settings.Discovery: { IsOn: true, Role: var role } }
        && !SeedNodes.NameAnotherNode(system)
            ? $" To develop on this node alone, make two changes: add \"{role}\" to its Akka.Cluster roles (or set "
                + "db.Role to one of them), and set db.ExpectedMembers = 1 in WithHarmonyDb. In HOCON these are "
                + "akka.cluster.roles and harmony.cluster.expected-members."
            : "";

    /// <summary>What is missing, with the remedy; null if nothing is known to be.</summary>
    public string? Describe() =>
        !knowsCluster() && (Pinned() ?? (setup.Settings.Discovery.IsOn ? InAkkaCluster() : InList())) is { } text
            ? setup.WithOwnPaths(text)
            : null;

    /// <summary>Logs the shortage regularly, until the node knows its cluster or the ActorSystem ends.</summary>
    public void Remind(NodeLog log)
    {
        // The replica of a listed member does it itself, and knows which members are silent.
        if (!setup.Settings.Discovery.IsOn && setup.WhyDataless is null)
        {
            return;
        }

        var reminders = new Cancelable(system.Scheduler);
        system.Scheduler.Advanced.ScheduleRepeatedly(FirstReminder, ReminderInterval, Check, reminders);

        void Check()
        {
            if (knowsCluster())
            {
                reminders.Cancel();
            }
            else if (Describe() is { } shortage)
            {
                log.WaitsForMembers(shortage);
            }
        }
    }

    // More nodes would not help: this one takes part in no new database.
    private string? Pinned() => setup.Settings.ClusterId is not 0 and var id
        ? $"This node is waiting for cluster {id:x16}, which harmony.cluster.id names. Start that cluster's members, "
            + "check the seed nodes or the list of members, or correct the setting."
        : null;

    private string? InAkkaCluster()
    {
        (string role, int expected) = (setup.Settings.Discovery.Role, setup.Settings.Discovery.ExpectedMembers);
        var members = Cluster.Get(system).State.Members;
        int up = members.Count(member => member.Status == MemberStatus.Up && member.HasRole(role));
        string remedy = members.IsEmpty
            ? "This node has not joined an Akka.Cluster: check akka.cluster.seed-nodes."
            : $"Start {expected - up} more with that role"
                + (up == 0 ? "." : $", or set harmony.cluster.expected-members = {up - (1 - up % 2)} on all nodes.");
        return up >= expected
            ? null
            : $"The database is waiting for Akka.Cluster nodes with the role \"{role}\": {up} of {expected} are up. "
                + remedy + (members.Count > 1 ? "" : SingleNodeRemedy(system, setup));
    }

    private string? InList()
    {
        IReadOnlyList<string> listed =
            setup.Contacts.Count > 0
                ? setup.Contacts
                : [.. setup.Settings.Members.Select(member => member.RaftAddress)];
        return listed.Count < 2 && setup.WhyDataless is null
            ? null
            : $"The database is waiting for its members: {string.Join(", ", listed)}. A new cluster needs all of them. "
                + "Start them, or correct harmony.cluster.members.";
    }
}
