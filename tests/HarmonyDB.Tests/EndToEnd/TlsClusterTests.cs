using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>
/// Three nodes that talk over TLS. Whose certificate is trusted is the affair of remoting, so that here they take any.
/// </summary>
[Trait("Speed", "Slow")]
public sealed class TlsClusterTests : IAsyncLifetime
{
    private const int TestTimeoutMilliseconds = 90_000;
    private readonly TemporaryFolder _folder = new();
    private readonly EmbeddedCluster _cluster;

    public TlsClusterTests()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 certificate = new CertificateRequest("CN=node", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        string file = _folder.File("node.pfx");
        File.WriteAllBytes(file, certificate.Export(X509ContentType.Pkcs12, "secret"));
        _cluster = new EmbeddedCluster($$"""
            akka.remote.dot-netty.tcp {
              enable-ssl = on
              ssl { suppress-validation = on, certificate { path = {{HoconPath.Quote(file)}}, password = secret } }
            }
            """);
    }

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public async Task DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _folder.Dispose();
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Nodes_ThatTalkOverTls_TakeWritesAndReadsEach()
    {
        foreach (EmbeddedNode node in _cluster.Nodes)
        {
            await node.PutAsync(node.Name, "written here");
        }

        Assert.All(
            await Task.WhenAll(_cluster.Nodes.Select(n => n.PrefixAsync("n"))), read => Assert.Equal(3, read.Count));
    }
}
