using System.CommandLine;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Cli.CommandLine;

/// <summary>The options about TLS, named as those of etcdctl.</summary>
internal sealed class TlsOptions
{
    private const string AuthoritiesVariable = "HARMONY_CACERT";
    private const string CertificateVariable = "HARMONY_CERT";
    private const string KeyVariable = "HARMONY_KEY";

    private readonly CommandHost _host;
    private readonly Option<string?> _authorities = FileOption(
        "--cacert", "PEM file with the CAs that issue the nodes' certificates. Default: the CAs that this machine "
            + $"trusts. [env: {AuthoritiesVariable}]");

    private readonly Option<string?> _certificate = FileOption("--cert",
        $"PEM file with the client certificate. [env: {CertificateVariable}]");
    private readonly Option<string?> _key = FileOption("--key", $"PEM file with its private key. [env: {KeyVariable}]");
    private readonly Option<bool> _skipVerification = new("--insecure-skip-tls-verify")
    {
        Description = "Do not verify the node's certificate. Danger: anyone can then impersonate the node.",
        Recursive = true,
    };

    public TlsOptions(CommandHost host)
    {
        _host = host;
    }

    /// <summary>All of them.</summary>
    public Option[] All => [_authorities, _certificate, _key, _skipVerification];

    /// <summary>The TLS options; null if none was given.</summary>
    public TlsClientOptions? Read(ParseResult result)
    {
        var wanted = new TlsClientOptions
        {
            TrustedCaFile = Value(result, _authorities, AuthoritiesVariable),
            CertificateFile = Value(result, _certificate, CertificateVariable),
            KeyFile = Value(result, _key, KeyVariable),
            InsecureSkipVerify = result.GetValue(_skipVerification),
        };
        return wanted == new TlsClientOptions() ? null : wanted;
    }

    private string? Value(ParseResult result, Option<string?> option, string variable) =>
        result.GetValue(option) ?? (_host.EnvironmentVariable(variable) is { Length: > 0 } file ? file : null);

    private static Option<string?> FileOption(string name, string description) =>
        new(name) { Description = description, HelpName = "FILE", Recursive = true };
}
