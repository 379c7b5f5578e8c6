using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Akka.Event;
using HarmonyDB.Configuration;
using HarmonyDB.Tls;

namespace HarmonyDB.Remoting;

/// <summary>Decides whether a certificate is a peer's, by <c>harmony.peer.tls</c> alone.</summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class CertificateTrust(CertificateFiles files, IReadOnlyList<string> allowedNames) : IPeerTrust
{
    public SslStreamCertificateContext Certificate => files.Current.Certificate;

    /// <exception cref="ConfigurationProblemException">The files cannot be used.</exception>
    public static CertificateTrust Open(PeerTlsSettings tls)
    {
        try
        {
            return new CertificateTrust(
                new CertificateFiles(PeerTlsSettings.Section, tls.CertificateFile, tls.KeyFile, tls.TrustedCaFile),
                tls.AllowedNames);
        }
        catch (PemFileException e)
        {
            throw new ConfigurationProblemException(e.Message);
        }
    }

    /// <summary>Reads the files again at intervals, on the thread pool, and reports problems and expiry.</summary>
    public void ReloadUntil(Task stopped, ILoggingAdapter log)
    {
        if (files.TrustWarning is { } warning)
        {
            log.Warning("{0}.", warning);
        }

        _ = Task.Run(async () =>
        {
            using var expiry = new CertificateExpiry(TimeProvider.System, log);
            expiry.Check(files.Current);
            while (await Task.WhenAny(stopped, Task.Delay(CertificateFiles.ReloadInterval)).ConfigureAwait(false)
                != stopped)
            {
                if (files.Reload() is { } problem)
                {
                    log.Error("The new files for peer TLS cannot be used, so the old ones stay in use: {0}", problem);
                }

                expiry.Check(files.Current);
            }
        });
    }

    public X509ChainPolicy CreatePolicy(string usage) => files.Current.Anchors!.CreatePolicy(usage);

    public string? FindProblem(X509Certificate2 certificate, X509Certificate2Collection presented, string? dialedHost)
    {
        CertificateFiles.Contents contents = files.Current;
        TrustAnchors anchors = contents.Anchors!;
        string usage = dialedHost is null ? TrustAnchors.ClientUsage : TrustAnchors.ServerUsage;
        using var chain = new X509Chain { ChainPolicy = anchors.CreatePolicy(usage) };
        chain.ChainPolicy.ExtraStore.AddRange(presented);

        // DotNetty cannot send intermediates. Peers usually have the same ones as this node.
        chain.ChainPolicy.ExtraStore.AddRange(contents.Certificate.IntermediateCertificates.ToArray());
        _ = chain.Build(certificate);
        string? problem = anchors.FindProblem(chain);
        foreach (X509ChainElement element in chain.ChainElements)
        {
            element.Certificate.Dispose();
        }

        string subject = $"the certificate of {TrustAnchors.SubjectOf(certificate)}";
        return problem
            ?? (dialedHost is not null && !certificate.MatchesHostname(dialedHost)
                ? $"{subject} is not for the host {dialedHost}"
                : allowedNames.Count > 0 && !NamesOf(certificate).Any(name => allowedNames.Any(a => Matches(a, name)))
                    ? $"{subject} has none of the names in harmony.peer.tls.allowed-names"
                    : null);
    }

    private static IEnumerable<string> NamesOf(X509Certificate2 certificate) => certificate.Extensions
        .OfType<X509SubjectAlternativeNameExtension>()
        .SelectMany(names => names.EnumerateDnsNames().Concat(names.EnumerateIPAddresses().Select(ip => ip.ToString())))
        .Concat(
            from part in certificate.SubjectName.EnumerateRelativeDistinguishedNames()
            where !part.HasMultipleElements && part.GetSingleElementType().Value == "2.5.4.3"
            select part.GetSingleElementValue() ?? "");

    // A leading * stands for exactly one label.
    private static bool Matches(string allowed, string name) =>
        allowed.StartsWith('*')
            ? name.IndexOf('.') is > 0 and var dot
                && name[dot..].Equals(allowed[1..], StringComparison.OrdinalIgnoreCase)
            : name.Equals(allowed, StringComparison.OrdinalIgnoreCase)
                || (allowed.Contains(':') && IPAddress.TryParse(allowed, out IPAddress? ip) && name == ip.ToString());
}
