using System.Diagnostics.Metrics;
using Akka.Event;
using HarmonyDB.Remoting;
using HarmonyDB.Testing;
using HarmonyDB.Tls;
using Xunit;

namespace HarmonyDB.Tests.Telemetry;

/// <summary>The log and the metric report the end of peer certificates, whose lifetime here is ten days.</summary>
public sealed class CertificateExpiryTests() : Akka.TestKit.Xunit2.TestKit(TestSettings.ForActors)
{
    private static readonly TestCertificate Root = TestCertificate.Root("root");

    [Fact]
    public void Certificate_WarnsHourlyNearItsEnd_AndIsAnErrorAfterIt()
    {
        var time = new ShiftedTime();
        using var expiry = new CertificateExpiry(time, Sys.Log);
        Sys.EventStream.Subscribe(TestActor, typeof(LogEvent));
        CertificateFiles.Contents near = Files(Root.Issue("near", daysLeft: 1), Root.Pem).Current;

        expiry.Check(Files(Root.Issue("far", daysLeft: 3), Root.Pem + Root.IssueCa("replaced", -1).Pem).Current);
        expiry.Check(near);
        expiry.Check(near);
        time.Skip(TimeSpan.FromHours(1));
        expiry.Check(near);
        time.StepBack(TimeSpan.FromDays(-2));
        expiry.Check(near);

        ExpectLine<Warning>("CN=near in harmony.peer.tls expires");
        ExpectLine<Warning>("CN=near in harmony.peer.tls expires");
        ExpectLine<Error>("CN=near in harmony.peer.tls expired");
        Assert.InRange(DaysLeft("CN=near"), -1.1, -0.9);

        expiry.Check(Files(Root.Issue("near", daysLeft: 4), Root.Pem).Current);
        Assert.InRange(DaysLeft("CN=near"), 1.9, 2.1);
    }

    [Fact]
    public void CaEndsBeforeTheCertificate_IsReportedFromTheStart()
    {
        TestCertificate ca = Root.IssueCa("ending", daysLeft: 1);
        var stopped = new TaskCompletionSource();
        Sys.EventStream.Subscribe(TestActor, typeof(Warning));

        new CertificateTrust(Files(ca.Issue("n1"), ca.Pem), []).ReloadUntil(stopped.Task, Sys.Log);

        ExpectLine<Warning>("CN=ending in harmony.peer.tls expires");
        Assert.InRange(DaysLeft("CN=ending"), 0.9, 1.1);
        stopped.SetResult();
    }

    private static CertificateFiles Files(TestCertificate shown, string trustedPem)
    {
        using var folder = new TemporaryFolder();
        (string certificate, string key, string trusted) = shown.Write(folder.FullPath, trustedPem);
        return new CertificateFiles("harmony.peer.tls", certificate, key, trusted);
    }

    private static double DaysLeft(string subject)
    {
        double seconds = double.NaN;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (instrument.Name == "harmonydb.peer.certificate.remaining")
            {
                self.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<double>(
            (_, value, tags, _) => seconds = Equals(tags[0].Value, subject) ? value : seconds);
        listener.Start();
        listener.RecordObservableInstruments();
        return seconds / TimeSpan.SecondsPerDay;
    }

    private void ExpectLine<T>(string text)
        where T : LogEvent => Assert.Contains(text, ExpectMsg<T>().Message.ToString(), StringComparison.Ordinal);
}
