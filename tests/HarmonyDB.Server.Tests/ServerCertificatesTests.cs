using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using HarmonyDB.Configuration;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>The files of certificates and keys: what is wrong with them, and what happens when they change.</summary>
public sealed class ServerCertificatesTests : IDisposable
{
    private readonly TestAuthority _authority = new();
    private readonly ManualTimers _time = new();
    private readonly RecordingLogger _log = new();

    public void Dispose()
    {
        _authority.Dispose();
        _log.Dispose();
    }

    [Fact]
    public async Task FilesChange_NewConnectionsAreShownTheNewCertificateWithoutARestart()
    {
        using var first = _authority.Issue("server", TestAuthority.ForServers);
        await using var server = await StartAsync();
        Assert.Equal(first.SerialNumber, await ShownAsync(server));

        using var second = _authority.Issue("server", TestAuthority.ForServers);
        Assert.Equal(first.SerialNumber, await ShownAsync(server));
        _time.Ring(1);
        Assert.Equal(second.SerialNumber, await ShownAsync(server));
        Assert.Empty(_log.Lines);
        Assert.True(_time.IsSet);
    }

    [Fact]
    public async Task NewFilesCannotBeUsed_TheOldOnesHoldOnAndItIsToldOnce()
    {
        using var first = _authority.Issue("server", TestAuthority.ForServers);
        var key = await File.ReadAllTextAsync(_authority.KeyFile("server"));
        await using var server = await StartAsync();

        using var second = _authority.Issue("server", TestAuthority.ForServers);
        var newKey = await File.ReadAllTextAsync(_authority.KeyFile("server"));
        await File.WriteAllTextAsync(_authority.KeyFile("server"), key);
        _time.Ring(1);
        Assert.Equal(first.SerialNumber, await ShownAsync(server));
        Assert.Empty(_log.Lines);
        _time.Ring(3);
        Assert.Contains("harmony.server.tls.key-file", Assert.Single(_log.Lines), StringComparison.Ordinal);
        Assert.Equal(first.SerialNumber, await ShownAsync(server));

        File.Delete(_authority.KeyFile("server"));
        _time.Ring(1);
        Assert.Equal(first.SerialNumber, await ShownAsync(server));

        await File.WriteAllTextAsync(_authority.KeyFile("server"), newKey);
        _time.Ring(1);
        Assert.Equal(second.SerialNumber, await ShownAsync(server));
    }

    [Fact]
    public async Task CertificateHasEnded_IsTold()
    {
        _authority.Issue("server", TestAuthority.ForServers, fromDays: -2, untilDays: -1).Dispose();
        await using var server = await StartAsync();
        _time.Ring(2);
        Assert.Contains("expired at", Assert.Single(_log.Lines), StringComparison.Ordinal);
    }

    [Fact]
    public async Task FilesThatCannotBeUsed_AreRefusedAtStartWithSettingAndReason()
    {
        using var certificate = _authority.Issue("server", TestAuthority.ForServers);
        _authority.Issue("other", TestAuthority.ForServers).Dispose();
        await File.WriteAllTextAsync(_authority.PathOf("empty.pem"), "nothing");
        var locked = certificate.GetECDsaPrivateKey()!.ExportEncryptedPkcs8PrivateKeyPem(
            "secret", new PbeParameters(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 1));
        await File.WriteAllTextAsync(_authority.KeyFile("locked"), locked);

        var right = _authority.Server();
        await AssertRefusedAsync(
            right with { CertificateFile = _authority.PathOf("missing.pem") },
            "harmony.server.tls.cert-file",
            "cannot be read");
        await AssertRefusedAsync(
            right with { CertificateFile = _authority.PathOf("empty.pem") },
            "harmony.server.tls.cert-file",
            "has no certificate");
        await AssertRefusedAsync(
            right with { KeyFile = _authority.KeyFile("other") },
            "harmony.server.tls.key-file",
            "is not the private key");
        await AssertRefusedAsync(
            right with { KeyFile = _authority.KeyFile("locked") }, "harmony.server.tls.key-file", "openssl pkey");
        await AssertRefusedAsync(
            right with { TrustedCaFile = _authority.PathOf("empty.pem") },
            "harmony.server.tls.trusted-ca-file",
            "has no certificate");

        var ed25519 = new PublicKey(new Oid("1.3.101.112"), null, new AsnEncodedData(new byte[32]));
        using var unsupported = new CertificateRequest(certificate.SubjectName, ed25519, HashAlgorithmName.SHA256)
            .Create(
            certificate.SubjectName,
            X509SignatureGenerator.CreateForECDsa(certificate.GetECDsaPrivateKey()!),
            certificate.NotBefore,
            certificate.NotAfter,
            [1]);
        await File.WriteAllTextAsync(_authority.CertificateFile("ed25519"), unsupported.ExportCertificatePem());
        await AssertRefusedAsync(
            right with { CertificateFile = _authority.CertificateFile("ed25519") },
            "harmony.server.tls.cert-file",
            "unsupported type Ed25519");
    }

    private static async Task AssertRefusedAsync(ServerTlsSettings tls, string setting, string reason)
    {
        var refused = await Assert.ThrowsAsync<ConfigurationProblemException>(
            () => HarmonyServer.StartAsync(new FakeDatabase(), new HarmonyServerOptions { Port = 0, Tls = tls }));
        Assert.StartsWith(setting, refused.Message, StringComparison.Ordinal);
        Assert.Contains(reason, refused.Message, StringComparison.Ordinal);
    }

    private Task<HarmonyServer> StartAsync() =>
        HarmonyServer.StartAsync(new FakeDatabase(), new HarmonyServerOptions
        {
            Port = 0,
            Tls = _authority.Server(asksClients: false),
            Time = _time,
            LoggerFactory = _log,
        });

    private static async Task<string> ShownAsync(HarmonyServer server)
    {
        X509Certificate2? shown = null;
        using var handler = new SocketsHttpHandler();
        handler.SslOptions.RemoteCertificateValidationCallback = (_, certificate, _, _) =>
            (shown = X509CertificateLoader.LoadCertificate(certificate!.GetRawCertData())) is not null;
        using var http = new HttpClient(handler);
        await http.GetStringAsync(new Uri(server.Url, "/version"));
        using (shown)
        {
            return shown!.SerialNumber;
        }
    }
}
