using System.Collections;
using System.Reflection;
using Akka.Actor;
using Akka.Cluster;
using HarmonyDB.Replication;

namespace HarmonyDB.Coordination;

/// <summary>Reads a node's <see cref="Connectivity"/> from Akka.Cluster.</summary>
/// <remarks>Not thread-safe. Akka.NET does not publish who has marked a node, so that takes reflection.</remarks>
internal sealed class ClusterReader(Cluster cluster)
{
    private static readonly PropertyInfo? ReadView = Property(typeof(Cluster), "ReadView");
    private static readonly PropertyInfo? Reachability = Property(ReadView?.PropertyType, "Reachability");
    private static readonly PropertyInfo? Records = Property(Reachability?.PropertyType, "Records");
    private static readonly Type? Record = Records?.PropertyType.GenericTypeArguments.FirstOrDefault();
    private static readonly PropertyInfo? Observer = Property(Record, "Observer");
    private static readonly PropertyInfo? Subject = Property(Record, "Subject");
    private static readonly PropertyInfo? Status = Property(Record, "Status");

    private readonly HashSet<string> _heard = [];
    private (string Observer, string Subject)[] _marks = [];

    /// <summary>Whether this version of Akka.NET has the properties that are read.</summary>
    public static bool IsSupported => Observer?.PropertyType == typeof(UniqueAddress)
        && Subject?.PropertyType == typeof(UniqueAddress)
        && Status?.PropertyType is { IsEnum: true } status && Enum.IsDefined(status, "Reachable");

    /// <summary>A node's address as <see cref="VoterSets"/> spell it.</summary>
    public static string AddressOf(Address node) => VoterSets.Normalize($"{node.Host}:{node.Port}");

    /// <summary>Whether a node is still a member that can be kept or downed.</summary>
    public static bool Stays(Member node) =>
        node.Status is not (MemberStatus.Exiting or MemberStatus.Down or MemberStatus.Removed);

    /// <summary>The current view.</summary>
    public Connectivity Read()
    {
        string self = AddressOf(cluster.SelfAddress);
        if (ReadView!.GetValue(cluster) is not { } view)
        {
            return new Connectivity(self, [], [], []);
        }

        (string Observer, string Subject)[] marks =
        [
            .. from object record in (IEnumerable)Records!.GetValue(Reachability!.GetValue(view))!
               where $"{Status!.GetValue(record)}" != "Reachable"
               select (NodeOf(record, Observer!), NodeOf(record, Subject!)),
        ];

        // Any change of the gossip empties SeenBy, so a node counts as heard until it is marked again.
        ClusterEvent.CurrentClusterState state = cluster.State;
        _heard.UnionWith(state.SeenBy.Select(AddressOf));
        _heard.IntersectWith(marks.Select(mark => mark.Subject));
        _heard.ExceptWith(marks.Except(_marks).Select(mark => mark.Subject));
        _marks = marks;
        Member[] nodes = [.. state.Members.Where(Stays).Order(Member.AgeOrdering)];
        return new Connectivity(self, [.. nodes.Select(node => AddressOf(node.Address))], marks, _heard)
        {
            Joining = [.. nodes.Where(node => node.Status is MemberStatus.Joining or MemberStatus.WeaklyUp)
                .Select(node => AddressOf(node.Address))],
        };
    }

    private static string NodeOf(object record, PropertyInfo end) =>
        AddressOf(((UniqueAddress)end.GetValue(record)!).Address);

    private static PropertyInfo? Property(Type? type, string name) =>
        type?.GetProperty(name, BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic);
}
