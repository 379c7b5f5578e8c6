using HarmonyDB.Configuration;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>
/// The server and the client trust exactly the certificates in their CA files, and what those issued.
/// </summary>
public sealed class TrustAnchorTests : IDisposable
{
    private static readonly TestCertificate Root = TestCertificate.Root("root");
    private static readonly TestCertificate Ours = Root.IssueCa("ours");
    private static readonly TestCertificate Expired = Root.IssueCa("expired", daysLeft: -1);
    private static readonly TestCertificate Pinned = Ours.Issue("pinned");

    private static readonly Dictionary<string, (string Trusted, TestCertificate Shown, bool IsAccepted)> Cases = new()
    {
        ["issued by the intermediate"] = (Ours.Pem, Ours.Issue("a"), true),
        ["issued by a CA below the intermediate"] = (Ours.Pem, Ours.IssueCa("lower").Issue("a"), true),
        ["issued by an intermediate below the root"] = (Root.Pem, Ours.Issue("a"), true),
        ["intermediate beside an unrelated root"] =
            (TestCertificate.Root("other").Pem + Ours.Pem, Ours.Issue("a"), true),
        ["pinned"] = (Pinned.Pem, Pinned, true),
        ["issued by a sibling"] = (Ours.Pem, Root.IssueCa("theirs").Issue("a"), false),
        ["issued by the root above the intermediate"] = (Ours.Pem, Root.Issue("a"), false),
        ["issued by a sibling of the same name"] = (Ours.Pem, Root.IssueCa("ours").Issue("a"), false),
        ["issued by a root of the same name"] = (Root.Pem, TestCertificate.Root("root").Issue("a"), false),
        ["beside the pinned one"] = (Pinned.Pem, Ours.Issue("pinned"), false),
        ["issued by the pinned one"] = (Pinned.Pem, Pinned.Issue("a"), false),
        ["issued by a holder that is no CA"] = (Ours.Pem, Pinned.Issue("a"), false),
        ["expired"] = (Ours.Pem, Ours.Issue("a", daysLeft: -1), false),
        ["issued by an expired anchor"] = (Expired.Pem, Expired.Issue("a"), false),
        ["for code signing"] = (Ours.Pem, Ours.Issue("a", usage: "1.3.6.1.5.5.7.3.3"), false),
    };

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("harmony-trust-");
    private readonly RecordingLogger _log = new();

    public static TheoryData<string> CaseNames => [.. Cases.Keys];

    public void Dispose()
    {
        _log.Dispose();
        _directory.Delete(recursive: true);
    }

    [Theory]
    [MemberData(nameof(CaseNames))]
    [Trait("Speed", "Slow")]
    public async Task Certificate_IsJudgedAlikeByServerAndClient(string name)
    {
        (string trusted, TestCertificate shown, bool isAccepted) = Cases[name];

        Assert.Equal(isAccepted, await ConnectsAsync(server: (Pinned, trusted), client: (shown, Root.Pem)));
        Assert.Equal(isAccepted, await ConnectsAsync(server: (shown, Root.Pem), client: (Pinned, trusted)));
    }

    [Fact]
    public async Task Client_ServerCertificateIsForAnotherHost_DoesNotConnect() => Assert.False(
        await ConnectsAsync(server: (Ours.Issue("a", hosts: ["other.test"]), Ours.Pem), client: (Pinned, Ours.Pem)));

    [Fact]
    public async Task Server_CaFileHasACaAndItsIssuer_Warns()
    {
        Assert.True(await ConnectsAsync(server: (Pinned, Ours.ChainPem), client: (Pinned, Ours.Pem)));

        Assert.Contains("both a CA and its issuer, CN=root", Assert.Single(_log.Lines), StringComparison.Ordinal);
    }

    private async Task<bool> ConnectsAsync(
        (TestCertificate Shown, string Trusted) server, (TestCertificate Shown, string Trusted) client)
    {
        (string certificate, string key, string trusted) = server.Shown.Write(_directory.FullName, server.Trusted);
        await using HarmonyServer running = await HarmonyServer.StartAsync(new FakeDatabase(), new HarmonyServerOptions
        {
            Port = 0,
            Tls = new ServerTlsSettings { CertificateFile = certificate, KeyFile = key, TrustedCaFile = trusted },
            LoggerFactory = _log,
        });
        (certificate, key, trusted) = client.Shown.Write(_directory.FullName, client.Trusted);
        using var caller = new EtcdClient(new EtcdClientOptions
        {
            Endpoints = [running.Url.ToString()],
            Tls = new TlsClientOptions { CertificateFile = certificate, KeyFile = key, TrustedCaFile = trusted },
            ConnectTimeout = TimeSpan.FromSeconds(20),
            RequestTimeout = TimeSpan.FromSeconds(20),
        });
        try
        {
            await caller.StatusAsync(running.Url);
            return true;
        }
        catch (EtcdException)
        {
            return false;
        }
    }
}
