using System.Runtime.InteropServices;
using System.Text;
using HarmonyDB.Client;
using HarmonyDB.Watches;
using Xunit;

namespace HarmonyDB.Tests.Watches;

/// <summary>What many watchers of a large value have in hand together.</summary>
public sealed class LargeValueTests
{
    [Fact]
    public void S2_ManyAreToldOrCatchUpAndDoNotComeBack_HaveTheSameCopy()
    {
        using var fixture = new WatchFixture();
        var request = new WatchRequest(Encoding.UTF8.GetBytes("a"));
        var joined = fixture.Watch(request);
        Assert.True(joined.TryRead()!.IsCreated);
        Assert.Null(joined.TryRead());
        fixture.Keyspace.Put("a", new string('x', 100_000));
        fixture.Publish();
        var told = joined.TryRead()!.Events[0].KeyValue.Value;
        for (var i = 0; i < 10; i++)
        {
            var late = fixture.Watch(request with { StartRevision = 2 });
            Assert.True(late.TryRead()!.IsCreated);
            Assert.Same(ArrayOf(told), ArrayOf(late.TryRead()!.Events[0].KeyValue.Value));
        }

        // Another value of the same length is another one.
        fixture.Keyspace.Put("a", new string('y', 100_000));
        fixture.Publish();
        Assert.Equal((byte)'y', joined.TryRead()!.Events[0].KeyValue.Value.Span[0]);
    }

    [Fact]
    public void S2_ValuesOfTheSameLengthInOneTransaction_HaveACopyEach()
    {
        var (x, y) = (new byte[100_000], new byte[100_000]);
        y[0] = 1;
        var copy = LargeValues.Copy(x, "a"u8, revision: 5);
        Assert.Equal(y, LargeValues.Copy(y, "b"u8, revision: 5));
        Assert.Same(copy, LargeValues.Copy(x, "a"u8, revision: 5));
    }

    private static byte[] ArrayOf(ReadOnlyMemory<byte> value) =>
        MemoryMarshal.TryGetArray(value, out var array)
            ? array.Array!
            : throw new InvalidOperationException("No array.");
}
