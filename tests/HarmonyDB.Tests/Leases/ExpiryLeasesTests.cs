using HarmonyDB.Client;
using Xunit;

namespace HarmonyDB.Tests.Leases;

public sealed class ExpiryLeasesTests
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    private readonly Clock _clock = new();
    private readonly List<(TimeSpan At, TimeSpan TimeToLive)> _granted = [];
    private readonly ExpiryLeases _leases;
    private bool _fails;

    public ExpiryLeasesTests()
    {
        _leases = new ExpiryLeases(GrantAsync, slack: 0.01, _clock);
    }

    [Theory]
    [InlineData(1, 10, 1000)]
    [InlineData(250, 10, 4)]
    [InlineData(1, 1 << 20, 4)]
    [InlineData(6000, 10, 1)]
    public async Task Lease_ThatIsFull_IsReplaced(int keys, int bytes, int writesPerLease)
    {
        for (int i = 0; i < 3 * writesPerLease; i++)
        {
            Assert.Equal(i / writesPerLease, (await _leases.GrantAsync(Day, keys, bytes)).Id);
        }
    }

    [Theory]
    [InlineData(1, 10)]
    [InlineData(2, 3600)]
    [InlineData(3, 30 * 86_400)]
    public async Task Lease_EvenOnAFastLeader_EndsAfterItsEntriesAndSoonAfter(int seed, int maxSeconds)
    {
        var random = new Random(seed);
        for (int i = 0; i < 20_000; i++)
        {
            _clock.Elapsed += TimeSpan.FromSeconds(random.NextDouble() * maxSeconds / 5000);
            var asked = TimeSpan.FromSeconds(random.NextDouble() * maxSeconds);
            (TimeSpan at, TimeSpan length) = _granted[await LeaseAsync(asked)];

            Assert.True(length - ((_clock.Elapsed - at) * 1.0009) >= asked);
            Assert.InRange(at + length - _clock.Elapsed, asked, (asked * 1.012) + TimeSpan.FromSeconds(3));
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(7919)]
    [InlineData(19_999)]
    public async Task Entries_WithTheirOwnDatesInAnyOrder_ShareLeases(int stride)
    {
        for (int i = 0; i < 20_000; i++)
        {
            await LeaseAsync(Day + (29 * Day * (i * stride % 20_000) / 20_000));
        }

        Assert.InRange(_granted.Count, 300, 1000);
    }

    [Fact]
    public async Task Entries_WithOneDateWrittenHoursApart_ShareALease()
    {
        for (; _clock.Elapsed < Day / 3; _clock.Elapsed += TimeSpan.FromHours(1))
        {
            Assert.Equal(0, await LeaseAsync(Day - _clock.Elapsed));
        }
    }

    [Fact]
    public async Task Lease_FromBeforeASuspension_IsNotUsed()
    {
        await LeaseAsync(Day);
        _clock.Suspended = TimeSpan.FromHours(1);
        Assert.Equal(1, await LeaseAsync(Day));
    }

    [Fact]
    public async Task Grant_ThatFailed_IsRequestedAgain()
    {
        _fails = true;
        await Assert.ThrowsAsync<RequestTimeoutException>(() => LeaseAsync(Day));
        _fails = false;
        Assert.Equal(0, await LeaseAsync(Day));
    }

    private async Task<int> LeaseAsync(TimeSpan timeToLive) => (int)(await _leases.GrantAsync(timeToLive, 1, 1)).Id;

    private Task<LeaseResult> GrantAsync(GrantLeaseRequest request)
    {
        if (_fails)
        {
            throw new OutcomeUnknownException("The leader is gone.");
        }

        _granted.Add((_clock.Elapsed, request.TimeToLive));
        return Task.FromResult(new LeaseResult(default, _granted.Count - 1, request.TimeToLive));
    }

    private sealed class Clock : TimeProvider
    {
        public TimeSpan Elapsed { get; set; }

        public TimeSpan Suspended { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Elapsed.Ticks;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch + Elapsed + Suspended;
    }
}
