using Google.Protobuf;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Histories;

/// <summary>A client of the members as they are. For one task.</summary>
/// <param name="members">The members.</param>
/// <param name="position">Which member it asks first, counted on from the first again where there are fewer.</param>
/// <param name="stays">Whether it asks no other one.</param>
/// <param name="timeout">How long it waits for a response.</param>
internal sealed class ClusterClient(MemberList members, int position, bool stays, TimeSpan timeout) : IDisposable
{
    private IReadOnlyList<NodeProcess> _nodes = [];
    private EtcdClient? _client;

    /// <summary>The client; another one after the members changed.</summary>
    public EtcdClient Current
    {
        get
        {
            var nodes = members.Nodes;
            if (_client is null || nodes != _nodes)
            {
                _client?.Dispose();
                _nodes = nodes;
                var first = position % nodes.Count;
                _client = ClusterProcesses.Client(
                    timeout, stays ? [nodes[first]] : [.. nodes.Skip(first), .. nodes.Take(first)]);
            }

            return _client;
        }
    }

    /// <summary>A key as the API takes it.</summary>
    public static ByteString Bytes(string key) => ByteString.CopyFromUtf8(key);

    /// <inheritdoc/>
    public void Dispose() => _client?.Dispose();
}
