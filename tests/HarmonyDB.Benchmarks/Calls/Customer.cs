using System.Text.Json;

namespace HarmonyDB.Benchmarks.Calls;

/// <summary>The value that both sides store, as about 200 bytes of JSON.</summary>
internal sealed record Customer(int Id, string Email, DateTimeOffset Day, string City, int Points, string Address)
{
    public static Customer Decode(ReadOnlySpan<byte> json) => JsonSerializer.Deserialize<Customer>(json)!;

    public static Customer Decode(string json) => JsonSerializer.Deserialize<Customer>(json)!;

    public string ToJson() => JsonSerializer.Serialize(this);

    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this);
}
