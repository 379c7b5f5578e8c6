using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace HarmonyDB.Tls;

/// <summary>
/// The certificates of a CA file. Each is a trust anchor, whether it is a root, an intermediate or a single holder's
/// certificate; nothing else is trusted.
/// </summary>
/// <remarks>
/// .NET anchors chains only at self-signed certificates. So it builds and checks the chain with
/// <see cref="CreatePolicy"/>, and <see cref="FindProblem"/> judges the part from the leaf to the first anchor.
/// Thread-safe.
/// </remarks>
internal sealed class TrustAnchors(X509Certificate2Collection anchors)
{
    /// <summary>The extended key usage of TLS servers.</summary>
    public const string ServerUsage = "1.3.6.1.5.5.7.3.1";

    /// <summary>The extended key usage of TLS clients.</summary>
    public const string ClientUsage = "1.3.6.1.5.5.7.3.2";

    private const int MaxLoggedSubjectLength = 200;

    // What .NET reports when the chain does not end in a trusted root; at an anchor it need not.
    private const X509ChainStatusFlags NoRoot = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;

    /// <summary>
    /// The subject of an anchor that issued another anchor; null if there is none. Such a file trusts more than the
    /// lower CA, which its author may not intend.
    /// </summary>
    public string? WiderAnchor => anchors.FirstOrDefault(
        upper => anchors.Any(lower => !IsSelfIssued(lower) && IsSame(lower.IssuerName, upper.SubjectName)))?.Subject;

    /// <summary>A certificate's subject for a log. Strangers write it, so it is cut to one short line.</summary>
    public static string SubjectOf(X509Certificate certificate) =>
        string.Concat(certificate.Subject.Take(MaxLoggedSubjectLength).Select(c => char.IsControl(c) ? '?' : c));

    /// <summary>A policy that builds chains towards these anchors, and fetches nothing from the network.</summary>
    /// <param name="usage"><see cref="ServerUsage"/> or <see cref="ClientUsage"/>.</param>
    public X509ChainPolicy CreatePolicy(string usage)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.ApplicationPolicy.Add(new Oid(usage));
        policy.CustomTrustStore.AddRange(anchors.Where(IsSelfIssued).ToArray());
        policy.ExtraStore.AddRange(anchors);
        return policy;
    }

    /// <summary>Whether a certificate is one of the anchors.</summary>
    public bool Contains(X509Certificate2 certificate) =>
        anchors.Any(anchor => anchor.RawDataMemory.Span.SequenceEqual(certificate.RawDataMemory.Span));

    /// <summary>Why a chain that was built with <see cref="CreatePolicy"/> is not trusted; null if it is.</summary>
    public string? FindProblem(X509Chain? chain)
    {
        if (chain is not { ChainElements.Count: > 0 })
        {
            return "it presents no certificate";
        }

        X509ChainStatusFlags errors = X509ChainStatusFlags.NoError;
        foreach (X509ChainElement element in chain.ChainElements)
        {
            errors = element.ChainElementStatus.Aggregate(errors, (all, status) => all | status.Status);
            if (Contains(element.Certificate))
            {
                errors &= ~NoRoot;

                // OpenSSL does not check the dates of the last certificate in a chain without a root.
                DateTime now = DateTime.Now;
                if (now < element.Certificate.NotBefore || now > element.Certificate.NotAfter)
                {
                    errors |= X509ChainStatusFlags.NotTimeValid;
                }

                return errors == X509ChainStatusFlags.NoError ? null : Problem($"is not valid ({errors})");
            }
        }

        return Problem($"does not come from a trusted CA ({errors})");

        string Problem(string text) => $"the certificate of {SubjectOf(chain.ChainElements[0].Certificate)} {text}";
    }

    private static bool IsSelfIssued(X509Certificate2 certificate) =>
        IsSame(certificate.SubjectName, certificate.IssuerName);

    private static bool IsSame(X500DistinguishedName a, X500DistinguishedName b) =>
        a.RawData.AsSpan().SequenceEqual(b.RawData);
}
