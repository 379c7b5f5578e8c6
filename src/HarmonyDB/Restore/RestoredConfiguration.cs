using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using HarmonyDB.Messages;

namespace HarmonyDB.DataFolder;

/// <summary>
/// The first configuration of a cluster whose members are restored separately. Each restore must arrive at the same
/// bytes, so nothing in it may come from a clock, a random source or an option that differs between members.
/// </summary>
/// <remarks>
/// The ids are hashes of everything that decides the restored content. Members that were restored from different files
/// or with different options therefore belong to different clusters, and reject each other.
/// </remarks>
internal static class RestoredConfiguration
{
    /// <summary>Derives it. It has no client URLs: each member publishes its own when it runs.</summary>
    /// <param name="options">Checked options with <see cref="NewClusterOptions.InitialCluster"/>.</param>
    /// <param name="snapshotHash">The SHA-256 of the snapshot.</param>
    public static ClusterConfiguration Derive(NewClusterOptions options, byte[] snapshotHash)
    {
        (string Name, string Address)[] members =
        [
            .. options.InitialCluster!
                .OrderBy(member => member.Key, StringComparer.Ordinal)
                .Select(member => (member.Key, PeerAddress.Normalize(member.Value))),
        ];

        using var inputs = new MemoryStream();
        using (var writer = new BinaryWriter(inputs, Encoding.UTF8, leaveOpen: true))
        {
            writer.Write(snapshotHash);
            writer.Write(ClusterVersion.Newest);
            writer.Write(options.BumpRevision);
            writer.Write(options.MarkCompacted);
            writer.Write(options.InitialClusterToken ?? "");
            foreach ((string name, string address) in members)
            {
                writer.Write(name);
                writer.Write(address);
            }
        }

        byte[] seed = SHA256.HashData(inputs.ToArray());
        return ClusterConfiguration.Initial(
            BinaryPrimitives.ReadUInt64LittleEndian(seed) | 1,
            [.. members.Select(m => new NodeIdentity(m.Name, m.Address, [], BirthId(m.Name), 0, 0))]);

        Guid BirthId(string name) => new(SHA256.HashData([.. seed, .. Encoding.UTF8.GetBytes(name)]).AsSpan(0, 16));
    }
}
