using System.Diagnostics.Metrics;
using System.Globalization;
using System.Security.Cryptography.X509Certificates;
using Akka.Event;
using HarmonyDB.Configuration;
using HarmonyDB.Telemetry;
using HarmonyDB.Tls;

namespace HarmonyDB.Remoting;

/// <summary>Reports when this node's peer certificate, or a CA that it depends on, expires.</summary>
/// <remarks>
/// Open connections outlive a certificate, so nothing else shows it until a restart. Checks must not overlap.
/// </remarks>
internal sealed class CertificateExpiry : IDisposable
{
    // Tools renew when a third of the lifetime is left. A warning before that would be noise.
    private const double NoticeShare = 0.2;

    private static readonly TimeSpan MaxNotice = TimeSpan.FromDays(30);
    private static readonly TimeSpan RepeatInterval = TimeSpan.FromHours(1);

    private readonly Meter _meter = new(NodeMetrics.MeterName);
    private readonly TimeProvider _time;
    private readonly ILoggingAdapter _log;
    private volatile Validity? _first;
    private (string? Text, long At) _logged;

    public CertificateExpiry(TimeProvider time, ILoggingAdapter log)
    {
        _time = time;
        _log = log;
        _meter.CreateObservableGauge(
            "harmonydb.peer.certificate.remaining",
            Measure,
            "s",
            "Time until this node's peer certificate or one of its CAs expires; negative afterwards.");
    }

    /// <summary>Reports on a PKCS #12 file's certificate, which is used until a restart, on the thread pool.</summary>
    public static void ReportUntil(Task stopped, X509Certificate2 certificate, ILoggingAdapter log)
    {
        // Its CAs are those that the process trusts.
        using var chain = new X509Chain();
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.DisableCertificateDownloads = true;
        Validity first = FirstToExpire(certificate, chain, anchors: null);
        _ = Task.Run(async () =>
        {
            using var expiry = new CertificateExpiry(TimeProvider.System, log);
            while (!stopped.IsCompleted)
            {
                expiry.Report(first, Pkcs12File.Setting, "Replace the file, and restart the node.");
                await Task.WhenAny(stopped, Task.Delay(CertificateFiles.ReloadInterval)).ConfigureAwait(false);
            }
        });
    }

    /// <summary>Takes the files' current contents for the metric, and logs if their end is near or past.</summary>
    public void Check(CertificateFiles.Contents contents)
    {
        TrustAnchors anchors = contents.Anchors!;
        using var chain = new X509Chain { ChainPolicy = anchors.CreatePolicy(TrustAnchors.ServerUsage) };
        chain.ChainPolicy.ExtraStore.AddRange(contents.Certificate.IntermediateCertificates.ToArray());
        Validity first = FirstToExpire(contents.Certificate.TargetCertificate, chain, anchors);
        Report(first, "harmony.peer.tls", "Replace the file; no restart is needed.");
    }

    public void Dispose() => _meter.Dispose();

    private void Report(Validity first, string setting, string remedy)
    {
        _first = first;
        TimeSpan left = first.End - _time.GetUtcNow();
        if (left > MaxNotice || left > (first.End - first.Start) * NoticeShare)
        {
            return;
        }

        bool hasExpired = left < TimeSpan.Zero;
        string text = string.Create(
            CultureInfo.InvariantCulture,
            $"The certificate of {first.Subject} in {setting} {(hasExpired ? "expired" : "expires")} at "
            + $"{first.End:u}. From then on, new connections with peers fail. {remedy}");
        if (text != _logged.Text || _time.GetElapsedTime(_logged.At) >= RepeatInterval)
        {
            _logged = (text, _time.GetTimestamp());
            _log.Log(hasExpired ? LogLevel.ErrorLevel : LogLevel.WarningLevel, null, "{0}", text);
        }
    }

    // Only the chain up to its anchor counts: the CA file may still hold a CA that was replaced.
    private static Validity FirstToExpire(X509Certificate2 own, X509Chain chain, TrustAnchors? anchors)
    {
        _ = chain.Build(own);
        Validity first = ValidityOf(own);
        bool isAboveAnchor = false;
        foreach (X509ChainElement element in chain.ChainElements)
        {
            using X509Certificate2 certificate = element.Certificate;
            if (!isAboveAnchor && certificate.NotAfter.ToUniversalTime() < first.End)
            {
                first = ValidityOf(certificate);
            }

            isAboveAnchor |= anchors?.Contains(certificate) == true;
        }

        return first;
    }

    private static Validity ValidityOf(X509Certificate2 certificate) => new(
        TrustAnchors.SubjectOf(certificate),
        certificate.NotBefore.ToUniversalTime(),
        certificate.NotAfter.ToUniversalTime());

    private IEnumerable<Measurement<double>> Measure()
    {
        if (_first is { } first)
        {
            KeyValuePair<string, object?> subject = new("subject", first.Subject);
            yield return new((first.End - _time.GetUtcNow()).TotalSeconds, subject);
        }
    }

    private sealed record Validity(string Subject, DateTimeOffset Start, DateTimeOffset End);
}
