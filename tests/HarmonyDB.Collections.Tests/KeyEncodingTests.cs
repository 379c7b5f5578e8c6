namespace HarmonyDB.Collections.Tests;

public sealed class KeyEncodingTests
{
    private readonly Random _random = new(37);

    [Fact]
    public void Numbers_SortAndDecodeAsTheirValues()
    {
        AssertOrder([long.MinValue, -1, 0, 1, long.MaxValue, .. Many(() => _random.NextInt64() - (1L << 62))]);
        AssertOrder([int.MinValue, -256, -1, 0, 255, 256, int.MaxValue]);
        AssertOrder([0UL, 1UL, 1UL << 63, ulong.MaxValue]);
        AssertOrder([DayOfWeek.Sunday, DayOfWeek.Monday, (DayOfWeek)(-1)]);
        AssertOrder([false, true]);
        AssertOrder([float.MinValue, -0.1f, 0f, 0.1f, float.PositiveInfinity]);
        AssertOrder(
        [
            double.NaN, double.NegativeInfinity, -double.Epsilon, -0.0, 0.0, double.Epsilon, double.PositiveInfinity,
            .. Many(() => BitConverter.Int64BitsToDouble(_random.NextInt64() * (_random.Next(2) == 0 ? 1 : -1))),
        ]);
        AssertOrder(
        [
            decimal.MinValue, -1m, -1e-28m, 0m, 1e-28m, 1m, 1.00m, 10m, decimal.MaxValue,
            .. Many(() => new decimal(
                _random.Next(), _random.Next(), _random.Next(3), _random.Next(2) == 0, (byte)_random.Next(29))),
        ]);
    }

    [Fact]
    public void GuidsAndTimes_SortAndDecodeAsTheirValues()
    {
        AssertOrder(
            [Guid.Empty, Guid.AllBitsSet, .. Many(() => new Guid(_random.GetItems<byte>([0, 1, 128, 255], 16)))]);
        AssertOrder(Many(() => DateTimeOffset.UnixEpoch.AddHours(_random.Next(-99, 99))
            .ToOffset(TimeSpan.FromHours(_random.Next(-12, 12)))));
        AssertOrder([DateTime.MinValue, DateTime.UnixEpoch, DateTime.MaxValue]);
        AssertOrder([DateOnly.MinValue, new DateOnly(2024, 2, 29), DateOnly.MaxValue]);
        AssertOrder([TimeOnly.MinValue, new TimeOnly(12, 0), TimeOnly.MaxValue]);
        AssertOrder([TimeSpan.MinValue, TimeSpan.FromTicks(-1), TimeSpan.Zero, TimeSpan.MaxValue]);
    }

    [Fact]
    public void TextBytesAndTuples_WithZeroBytes_SortByUtf8AndItemByItem()
    {
        Comparer<string?> utf8 = Comparer<string?>.Create((x, y) => x is null || y is null
            ? (y is null ? 1 : 0) - (x is null ? 1 : 0)
            : ByteOrder.Instance.Compare(ValueCodec.Utf8.Encode(x), ValueCodec.Utf8.Encode(y)));
        AssertOrder(Many(Text), utf8!);
        AssertOrder(Many(() => _random.GetItems<byte>([0, 1, 255], _random.Next(4))), ByteOrder.Instance);
        AssertOrder(
            Many(() => (Name: _random.Next(9) == 0 ? null : Text(), Tail: (_random.Next(-2, 2), _random.Next(2) == 0))),
            Comparer<(string? Name, (int, bool) Tail)>.Create((x, y) =>
                utf8.Compare(x.Name, y.Name) is not 0 and var order ? order : x.Tail.CompareTo(y.Tail)));

        string Text() => string.Concat(_random.GetItems(["\0", "\u0001", "a", "\uFFFD", "😀"], _random.Next(4)));
    }

    [Fact]
    public void Keys_ThatCannotBeEncoded_AreRejected()
    {
        Assert.ThrowsAny<ArgumentException>(() => KeyEncoding.Encode("\uD800"));
        Assert.Contains(
            "cannot be a key", Assert.Throws<NotSupportedException>(() => new SetDefinition<Uri>("s")).Message);
        Assert.Throws<ArgumentException>(() => new CounterDefinition("a/b"));
        Assert.Throws<ArgumentException>(() => Bounds.Prefix<(string, int)>(1));
    }

    [Fact]
    public void Describe_OfAnyBytes_DoesNotThrow() => Assert.All(
        Many(() => _random.GetItems("\0\u0001sboiufmgtdcp"u8, _random.Next(1, 30))),
        bytes => Assert.NotEmpty(KeyEncoding.Describe(bytes)));

    private static T[] Many<T>(Func<T> create) => [.. Enumerable.Range(0, 200).Select(_ => create())];

    private static void AssertOrder<T>(T[] values, IComparer<T>? comparer = null)
    {
        comparer ??= Comparer<T>.Default;
        byte[][] encoded = [.. values.Select(value => KeyEncoding.Encode(value))];
        for (int i = 0; i < values.Length; i++)
        {
            Assert.Equal(0, comparer.Compare(values[i], KeyType.Decode<T>(encoded[i])));
            for (int j = 0; j < values.Length; j++)
            {
                int order = Math.Sign(comparer.Compare(values[i], values[j]));
                Assert.Equal(order, Math.Sign(ByteOrder.Instance.Compare(encoded[i], encoded[j])));
                Assert.Equal(order == 0, encoded[i].AsSpan().StartsWith(encoded[j]));
            }
        }
    }
}
