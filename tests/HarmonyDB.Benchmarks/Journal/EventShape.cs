using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;

namespace HarmonyDB.Benchmarks.Journal;

/// <summary>The sizes and bytes of a load's events. Making one costs a copy, whatever its size.</summary>
internal sealed class EventShape
{
    /// <summary>The name of the shape whose events are objects, <see cref="OrderPlaced"/>, and not bytes.</summary>
    public const string Typed = "typed";

    /// <summary>The same objects with a long list, so that they are large enough to be compressed.</summary>
    public const string LargeTyped = "typed-large";

    private const int SampleCount = 256;
    private const int OrdersPerEvent = 20;

    private static readonly ConcurrentDictionary<string, EventShape> Shapes = new();

    private readonly byte[][] _samples;
    private readonly bool _isJson;

    private EventShape(string name)
    {
        var random = new Random(1);
        _samples = [.. Enumerable.Range(0, SampleCount).Select(i => name switch
        {
            Typed or LargeTyped => [],
            "json" => Json(i),
            "mix" => RandomBytes(random, LogNormal(random)),
            _ => RandomBytes(random, int.Parse(name, provider: null)),
        })];
        _isJson = name == "json";
        IsTyped = name is Typed or LargeTyped;
        FurtherCoupons = name == LargeTyped ? 60 : 0;
        MeanBytes = _samples.Average(sample => sample.Length);
    }

    public double MeanBytes { get; }

    public bool IsTyped { get; }

    public int FurtherCoupons { get; }

    /// <param name="name">
    /// A number of random bytes; <c>mix</c> for log-normal sizes with a median of 1.5 KB; or <c>json</c> for 4 KB.
    /// </param>
    public static EventShape Of(string name) => Shapes.GetOrAdd(name, static name => new EventShape(name));

    /// <summary>An event that begins with the monotonic time.</summary>
    public byte[] Next(long number)
    {
        byte[] data = [.. _samples[number % SampleCount]];
        BitConverter.TryWriteBytes(data, Stopwatch.GetTimestamp());
        return data;
    }

    /// <summary>Deserializes an event of JSON, as its actor would. Random bytes need nothing.</summary>
    public bool TryRead(byte[] data) => !_isJson
        || JsonSerializer.Deserialize<PlacedOrder[]>(data.AsSpan(sizeof(long)), JsonSerializerOptions.Web)
            is { Length: OrdersPerEvent } and [.., { Quantity: > 0 }];

    private static byte[] Json(int stream)
    {
        IEnumerable<byte> items =
            Enumerable.Range(0, OrdersPerEvent).SelectMany(i => OrderEvents.Data(stream, i).Append((byte)','));
        return [.. new byte[sizeof(long)], (byte)'[', .. items.SkipLast(1), (byte)']'];
    }

    private static int LogNormal(Random random)
    {
        double normal = Math.Sqrt(-2 * Math.Log(1 - random.NextDouble())) * Math.Cos(Math.Tau * random.NextDouble());
        return (int)Math.Clamp(1_500 * Math.Exp(normal), 100, 100_000);
    }

    private static byte[] RandomBytes(Random random, int count)
    {
        byte[] bytes = new byte[count];
        random.NextBytes(bytes);
        return bytes;
    }

    private sealed record PlacedOrder(
        string Type, string Order, string Customer, string Item, int Quantity, int PriceCents, string Currency,
        long PlacedAt);
}
