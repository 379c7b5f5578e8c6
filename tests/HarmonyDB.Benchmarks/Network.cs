using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks;

/// <summary>The options <c>--transport</c> and <c>--tls</c>, and the certificate that all servers then use.</summary>
internal sealed class Network : IDisposable
{
    private readonly DirectoryInfo? _directory;

    /// <exception cref="FormatException">An option has an unknown value.</exception>
    public Network(Arguments arguments)
    {
        (string transport, string tls) = (arguments.Text("--transport", "sockets"), arguments.Text("--tls", "off"));
        if ((transport, tls) is not ("sockets" or "dotnetty", "on" or "off"))
        {
            throw new FormatException("--transport takes sockets or dotnetty, and --tls takes on or off.");
        }

        Section = $"transport = {transport}\n";
        if (tls == "on")
        {
            _directory = Directory.CreateTempSubdirectory("harmony-tls-");
            var root = TestCertificate.Root("benchmark CA");
            Tls = root.Issue("benchmark").Write(_directory.FullName, root.Pem);
            Section += $"""
                peer.tls.cert-file = {HoconPath.Quote(Tls.Value.Certificate)}
                peer.tls.key-file = {HoconPath.Quote(Tls.Value.Key)}
                peer.tls.trusted-ca-file = {HoconPath.Quote(Tls.Value.TrustedCa)}

                """;
        }
    }

    /// <summary>The settings for each node.</summary>
    public string Hocon => $"harmony {{\n{Section}}}\n";

    /// <summary>The same, relative to the section <c>harmony</c>.</summary>
    public string Section { get; }

    /// <summary>The paths of the PEM files; null without TLS.</summary>
    public (string Certificate, string Key, string TrustedCa)? Tls { get; }

    public void Dispose() => _directory?.Delete(recursive: true);
}
