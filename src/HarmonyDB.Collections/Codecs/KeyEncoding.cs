using System.Buffers.Binary;
using System.Globalization;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace HarmonyDB.Collections;

/// <summary>
/// The encoding of keys in docs/internals/format.md. Bytes sort as their values do, and no key of a type is a prefix of
/// another. Each part starts with a tag, so tools decode keys without the program's types.
/// </summary>
internal static class KeyEncoding
{
    /// <summary>The length of the bytes that end a string or a byte array.</summary>
    public const int TerminatorBytes = 2;

    private const int DecimalBytes = 24;
    private const int DecimalScale = 28;
    private const ulong SignBit = 1UL << 63;

    private static readonly JsonSerializerOptions Display = new(ValueCodec.JsonOptions)
    {
        NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals,
    };

    /// <summary>UTF-8 that rejects invalid text, which would otherwise make different keys equal.</summary>
    public static UTF8Encoding StrictUtf8 { get; } = new(false, throwOnInvalidBytes: true);

    /// <summary>Encodes a value or a tuple of values.</summary>
    public static byte[] Encode(object? key) => key switch
    {
        null => [0],
        string text => Text(text),
        byte[] bytes => Escaped('b', bytes),
        bool flag => [(byte)'o', flag ? (byte)1 : (byte)0],
        sbyte or short or int or long => Signed('i', Convert.ToInt64(key, CultureInfo.InvariantCulture)),
        byte or ushort or uint or ulong => Unsigned('u', Convert.ToUInt64(key, CultureInfo.InvariantCulture)),
        Enum value => Encode(Convert.ChangeType(value, value.GetTypeCode(), CultureInfo.InvariantCulture)),
        float number => Double(number),
        double number => Double(number),
        decimal number => Decimal(number),
        Guid id => [(byte)'g', .. id.ToByteArray(bigEndian: true)],
        DateTimeOffset time => Signed('t', time.UtcTicks),
        DateTime { Kind: DateTimeKind.Local } time => Signed('t', time.ToUniversalTime().Ticks),
        DateTime time => Signed('t', time.Ticks),
        DateOnly date => Signed('d', date.DayNumber),
        TimeOnly time => Signed('c', time.Ticks),
        TimeSpan span => Signed('p', span.Ticks),
        ITuple tuple => Items(tuple),
        _ when TypedId.FieldOf(key.GetType()) is { } field => Encode(field.GetValue(key)
            ?? throw new ArgumentException(
                $"{key.GetType()}.{TypeFields.NameOf(field)} is null. Give the id a value.", nameof(key))),
        _ => throw new ArgumentException($"{key.GetType()} cannot be part of a key.", nameof(key)),
    };

    /// <summary>Encodes a key that the program has given, which must not be null.</summary>
    public static byte[] EncodeGiven(object key) => Encode(key ?? throw new ArgumentNullException(nameof(key)));

    /// <summary>Whether the encoding of a key depends on this node's time zone.</summary>
    public static bool HasLocalTime(object? key) => LocalTimesOf(key) is not [];

    /// <summary>The parts of a key whose encoding depends on this node's time zone.</summary>
    public static DateTime[] LocalTimesOf(object? key) => key switch
    {
        DateTime time => time.Kind == DateTimeKind.Local && !IsUtc(TimeZoneInfo.Local) ? [time] : [],
        null or string or int or long or Guid => [],
        ITuple tuple => LocalTimesOfItems(tuple),
        _ => LocalTimesOf(TypedId.FieldOf(key.GetType())?.GetValue(key)),
    };

    /// <summary>Decodes the first part as the widest type of its tag, and advances past it.</summary>
    /// <exception cref="FormatException">The bytes are not a part of a key.</exception>
    public static object? ReadPart(ref ReadOnlySpan<byte> rest) => (char)Take(ref rest, 1)[0] switch
    {
        '\0' => null,
        's' => ReadText(ref rest),
        'b' => ReadEscaped(ref rest),
        'o' => Take(ref rest, 1)[0] != 0,
        'i' => ReadSigned(ref rest),
        'u' => ReadUnsigned(ref rest),
        'f' => ReadDouble(ref rest),
        'm' => ReadDecimal(ref rest),
        'g' => new Guid(Take(ref rest, 16), bigEndian: true),
        't' => new DateTime(ReadSigned(ref rest), DateTimeKind.Utc),
        'd' => DateOnly.FromDayNumber(checked((int)ReadSigned(ref rest))),
        'c' => new TimeOnly(ReadSigned(ref rest)),
        'p' => new TimeSpan(ReadSigned(ref rest)),
        var tag => throw new FormatException($"The key has the unknown tag 0x{(int)tag:x2}."),
    };

    /// <summary>Decodes a key that is one signed integer.</summary>
    public static bool TryReadInteger(ReadOnlySpan<byte> key, out long number)
    {
        bool isInteger = key is [(byte)'i', ..] && key.Length == 1 + sizeof(long);
        ReadOnlySpan<byte> rest = isInteger ? key[1..] : default;
        number = isInteger ? ReadSigned(ref rest) : 0;
        return isInteger;
    }

    /// <summary>A key as JSON: one value, or an array for a tuple.</summary>
    public static JsonElement ToJson(ReadOnlySpan<byte> key)
    {
        List<object?> parts = [];
        while (!key.IsEmpty)
        {
            parts.Add(ReadPart(ref key));
        }

        return JsonSerializer.SerializeToElement(parts is [var single] ? single : parts, Display);
    }

    /// <summary>A key for a message: JSON, or hexadecimal if it cannot be decoded.</summary>
    public static string Describe(ReadOnlySpan<byte> key)
    {
        try
        {
            return ToJson(key).GetRawText();
        }
        catch (Exception e) when (e is FormatException or ArgumentException or OverflowException)
        {
            return $"0x{Convert.ToHexStringLower(key)}";
        }
    }

    private static DateTime[] LocalTimesOfItems(ITuple tuple) =>
        [.. Enumerable.Range(0, tuple.Length).SelectMany(i => LocalTimesOf(tuple[i]))];

    // In such a zone, as in most containers, a local time equals its instant.
    private static bool IsUtc(TimeZoneInfo zone) =>
        zone.BaseUtcOffset == TimeSpan.Zero && !zone.SupportsDaylightSavingTime;

    private static byte[] Signed(char tag, long value) => Unsigned(tag, (ulong)value ^ SignBit);

    private static byte[] Unsigned(char tag, ulong value)
    {
        byte[] part = new byte[1 + sizeof(ulong)];
        part[0] = (byte)tag;
        BinaryPrimitives.WriteUInt64BigEndian(part.AsSpan(1), value);
        return part;
    }

    // As in double.CompareTo, NaN is first, and both zeros are equal.
    private static byte[] Double(double value)
    {
        ulong bits = BitConverter.DoubleToUInt64Bits(value == 0 ? 0 : value);
        return Unsigned('f', double.IsNaN(value) ? 0 : value < 0 ? ~bits : bits | SignBit);
    }

    // One fixed scale makes 1.0 and 1.00 the same key.
    private static byte[] Decimal(decimal value)
    {
        int[] bits = decimal.GetBits(value);
        var digits = new BigInteger(new decimal(bits[0], bits[1], bits[2], value < 0, 0));
        BigInteger biased = (digits * BigInteger.Pow(10, DecimalScale - value.Scale)) + DecimalBias();
        byte[] bytes = biased.ToByteArray(isUnsigned: true, isBigEndian: true);
        return [(byte)'m', .. bytes];
    }

    private static BigInteger DecimalBias() => BigInteger.One << ((8 * DecimalBytes) - 1);

    private static byte[] Items(ITuple tuple) =>
        [.. Enumerable.Range(0, tuple.Length).SelectMany(i => Encode(tuple[i]))];

    private static byte[] Text(string text)
    {
        Span<byte> utf8 = stackalloc byte[128];
        return Escaped(
            's', StrictUtf8.TryGetBytes(text, utf8, out int length) ? utf8[..length] : StrictUtf8.GetBytes(text));
    }

    private static byte[] Escaped(char tag, ReadOnlySpan<byte> bytes)
    {
        byte[] part = new byte[1 + bytes.Length + bytes.Count((byte)0) + TerminatorBytes];
        int length = 0;
        part[length++] = (byte)tag;
        foreach (byte next in bytes)
        {
            part[length++] = next;
            if (next == 0)
            {
                part[length++] = 0xFF;
            }
        }

        part[^1] = 1;
        return part;
    }

    private static long ReadSigned(ref ReadOnlySpan<byte> rest) => (long)(ReadUnsigned(ref rest) ^ SignBit);

    private static ulong ReadUnsigned(ref ReadOnlySpan<byte> rest) =>
        BinaryPrimitives.ReadUInt64BigEndian(Take(ref rest, sizeof(ulong)));

    private static double ReadDouble(ref ReadOnlySpan<byte> rest)
    {
        ulong bits = ReadUnsigned(ref rest);
        return BitConverter.UInt64BitsToDouble(bits >= SignBit ? bits ^ SignBit : ~bits);
    }

    private static decimal ReadDecimal(ref ReadOnlySpan<byte> rest)
    {
        var digits = new BigInteger(Take(ref rest, DecimalBytes), isUnsigned: true, isBigEndian: true) - DecimalBias();
        byte scale = DecimalScale;
        while (scale > 0 && (digits % 10).IsZero)
        {
            digits /= 10;
            scale--;
        }

        int[] bits = decimal.GetBits((decimal)digits);
        return new decimal(bits[0], bits[1], bits[2], digits.Sign < 0, scale);
    }

    private static string ReadText(ref ReadOnlySpan<byte> rest)
    {
        int zero = rest.IndexOf((byte)0);
        bool hasNoEscape = zero >= 0 && rest[zero..] is [0, 1, ..];
        return hasNoEscape
            ? StrictUtf8.GetString(Take(ref rest, zero + TerminatorBytes)[..zero])
            : StrictUtf8.GetString(ReadEscaped(ref rest));
    }

    private static byte[] ReadEscaped(ref ReadOnlySpan<byte> rest)
    {
        List<byte> bytes = [];
        while (true)
        {
            int zero = rest.IndexOf((byte)0);
            bytes.AddRange(Take(ref rest, zero < 0 ? rest.Length : zero));
            switch (Take(ref rest, TerminatorBytes)[1])
            {
                case 1:
                    return [.. bytes];
                case 0xFF:
                    bytes.Add(0);
                    break;
                default:
                    throw new FormatException("The key has a zero byte that is not escaped.");
            }
        }
    }

    private static ReadOnlySpan<byte> Take(scoped ref ReadOnlySpan<byte> rest, int count)
    {
        ReadOnlySpan<byte> taken =
            count <= rest.Length ? rest[..count] : throw new FormatException("The key is cut short.");
        rest = rest[count..];
        return taken;
    }
}
