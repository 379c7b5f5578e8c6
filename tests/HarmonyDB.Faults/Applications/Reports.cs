using System.Text.Json.Serialization;

namespace HarmonyDB.Faults.Applications;

/// <summary>What a node is started with.</summary>
internal sealed record NodeSettings(
    string Host, int Port, bool HoldsData, string Directory, string[] Seeds, bool UsesLeases, string Hocon);

/// <summary>
/// A line that a node prints. Times are of the monotonic clock, which all processes of a machine share.
/// </summary>
[JsonDerivedType(typeof(StatusReport), "status")]
[JsonDerivedType(typeof(HeldReport), "held")]
[JsonDerivedType(typeof(SingletonReport), "singleton")]
[JsonDerivedType(typeof(UnblockedReport), "unblocked")]
internal abstract record Report;

/// <summary>The node's view of Akka.Cluster and of Raft, and its acknowledged writes.</summary>
internal sealed record StatusReport(long At, int Members, bool AreAllUp, bool Leads, ulong Term, long Writes) : Report;

/// <summary>A lease was held at some moment between two times.</summary>
internal sealed record HeldReport(string Lease, long Token, long Before, long After) : Report;

/// <summary>The singleton started or stopped on this node.</summary>
internal sealed record SingletonReport(bool Runs, long At) : Report;

/// <summary>The tasks that blocked the thread pool have ended.</summary>
internal sealed record UnblockedReport : Report;
