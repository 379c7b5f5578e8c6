using System.Net.Security;

namespace HarmonyDB.Server.Client;

/// <summary>
/// A TLS stream whose writes say if they fail before the node's first frame. .NET says so only for reads, and either
/// can be the first to find that the node has rejected the certificate.
/// </summary>
internal sealed class Http2TlsStream(Stream inner) : SslStream(inner)
{
    private volatile bool _hasReceived;

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _hasReceived ? base.ReadAsync(buffer, cancellationToken) : ReadFirstAsync(buffer, cancellationToken);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        _hasReceived ? base.WriteAsync(buffer, cancellationToken) : WriteEarlyAsync(buffer, cancellationToken);

    private async ValueTask<int> ReadFirstAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        int count = await base.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
        _hasReceived = count > 0;
        return count;
    }

    private async ValueTask WriteEarlyAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken)
    {
        try
        {
            await base.WriteAsync(buffer, cancellationToken).ConfigureAwait(false);
        }
        catch (IOException e) when (!_hasReceived)
        {
            throw new IOException($"The connection was closed during the {CallFailure.Http2Handshake}.", e);
        }
    }
}
