using System.Text;
using System.Text.RegularExpressions;

namespace HarmonyDB.Client;

/// <summary>Recognizes the persistence ids of Cluster Sharding's coordinators and remembered entities.</summary>
/// <remarks>A prefix is not enough: an entity whose id is its path begins with <c>/system/sharding/</c> too.</remarks>
internal static partial class InternalStreams
{
    public static bool Contains(string name) => name is ['/', ..] && Pattern().IsMatch(name);

    public static bool Contains(ReadOnlySpan<byte> name) =>
        name is [(byte)'/', ..] && Contains(Encoding.UTF8.GetString(name));

    [GeneratedRegex(@"^/(sharding/.+(Coordinator\z|Shard/)|system/.+Coordinator/singleton/coordinator\z)")]
    private static partial Regex Pattern();
}
