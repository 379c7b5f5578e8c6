using System.Globalization;
using HarmonyDB.Telemetry;
using Xunit;

namespace HarmonyDB.Tests.Telemetry;

public sealed class RemotingRepeatsTests
{
    private const string Writer =
        "akka.tcp://harmony@127.0.0.1:4053/system/endpointManager/"
        + "reliableEndpointWriter-akka.tcp%3A%2F%2Fharmony%40127.0.0.1%3A4063-";

    private readonly RemotingRepeats _repeats = new();
    private TimeSpan _now;

    [Fact]
    public void MemberIsNotThereForTenMinutes_IsToldOnceAMinute()
    {
        int written = 0;
        for (int attempt = 0; attempt < 600; attempt++, _now += TimeSpan.FromSeconds(1))
        {
            written += _repeats.IsDue($"{Writer}{attempt}/endpointWriter", "AssociationError", _now) ? 1 : 0;
            written += _repeats.IsDue("remoting (akka://harmony)", "Address is now gated", _now) ? 1 : 0;
        }

        Assert.Equal(20, written);
    }

    [Fact]
    public void FailedHandshakes_WithOnePeer_AreLoggedOnce()
    {
        const string Source = "TcpServerHandler (akka://harmony)";

        Assert.True(_repeats.IsDue(Source, "Failed on [10.0.0.1:4053->10.0.0.2:50001](Id=0a1b2c3d)", _now));
        Assert.False(_repeats.IsDue(Source, "Failed on [10.0.0.1:4053->10.0.0.2:50002](Id=4e5f6a7b)", _now));
        Assert.True(_repeats.IsDue(Source, "Failed on [10.0.0.1:4053->10.0.0.3:50003](Id=8c9d0e1f)", _now));
    }

    [Fact]
    public void OtherLines_AreAllWritten()
    {
        Assert.True(_repeats.IsDue(Writer, "Connection refused", _now));
        Assert.True(_repeats.IsDue(Writer, "Certificate is not valid", _now));
        for (int i = 0; i < 3; i++)
        {
            Assert.True(_repeats.IsDue("HarmonyDB", "Connection refused", _now));
        }
    }

    [Fact]
    public void ManyDifferentLines_AreNotKeptForEver()
    {
        Assert.True(_repeats.IsDue(Writer, "first", _now));
        for (int i = 1; i < RemotingRepeats.LinesMaximum; i++)
        {
            Assert.True(_repeats.IsDue(Writer, i.ToString(CultureInfo.InvariantCulture), _now));
        }

        Assert.False(_repeats.IsDue(Writer, "first", _now));
        Assert.True(_repeats.IsDue(Writer, "one more", _now));
        Assert.True(_repeats.IsDue(Writer, "first", _now));
    }
}
