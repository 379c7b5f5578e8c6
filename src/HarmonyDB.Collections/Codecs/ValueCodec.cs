using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>The built-in codecs for values.</summary>
public static class ValueCodec
{
    internal const string JsonName = "json";
    internal const string Utf8Name = "utf8";

    /// <summary>Strings as UTF-8, without quotes.</summary>
    public static IValueCodec<string> Utf8 { get; } = new Utf8Codec();

    /// <summary>Byte arrays as they are.</summary>
    public static IValueCodec<byte[]> Bytes { get; } = new BytesCodec();

    // Without IncludeFields, a tuple would be stored as {}.
    internal static JsonSerializerOptions JsonOptions { get; } = new()
    {
        IncludeFields = true,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        TypeInfoResolver = new DefaultJsonTypeInfoResolver(),
    };

    /// <summary>For tools, whose output has a few levels around a stored value.</summary>
    internal static JsonSerializerOptions DisplayOptions { get; } =
        new(JsonOptions) { MaxDepth = 2 * StoredJsonLimits.MaxDepth };

    /// <summary>JSON by System.Text.Json. This is the default codec.</summary>
    /// <remarks>
    /// A value that would not read back equal is rejected with a <see cref="NotSupportedException"/>, which names the
    /// type, the member and the remedy. Enums are stored by name.
    /// </remarks>
    /// <param name="options">
    /// Null to store members under their own names. With any options, public fields are stored, and members without a
    /// public setter are restored. The options become read-only at the codec's first use.
    /// </param>
    public static IValueCodec<T> Json<T>(JsonSerializerOptions? options = null) =>
        new JsonCodec<T>(Usable(options));

    /// <summary>JSON exactly as System.Text.Json writes it.</summary>
    /// <remarks>
    /// Nothing is checked, members without a public setter are not restored, and a write erases the stored members
    /// that its type lacks. A collection can change between this codec and <see cref="Json"/> without a migration.
    /// </remarks>
    /// <param name="options">Null for public properties and fields under their own names.</param>
    public static IValueCodec<T> PlainJson<T>(JsonSerializerOptions? options = null) =>
        new PlainJsonCodec<T>(Usable(options));

    // Where JSON's reflection is off by default, as under "dotnet run app.cs", options need an explicit resolver.
    private static JsonSerializerOptions Usable(JsonSerializerOptions? options) =>
        options is null ? JsonOptions
        : JsonSerializer.IsReflectionEnabledByDefault ? options
        : new(options)
        {
            TypeInfoResolver = JsonTypeInfoResolver.Combine(options.TypeInfoResolver, JsonOptions.TypeInfoResolver),
        };

    private sealed class PlainJsonCodec<T>(JsonSerializerOptions options) : IValueCodec<T>
    {
        public string Name => JsonName;

        // It also reads the enums and the depth that the default codec writes.
        private JsonSerializerOptions Reading => field ??= new CodecOptions(options).Basic;

        public byte[] Encode(T value) => JsonSerializer.SerializeToUtf8Bytes(value, options);

        public T Decode(ReadOnlySpan<byte> bytes) =>
            JsonSerializer.Deserialize<T>(bytes, Reading) ?? throw new JsonException("The value is null.");
    }

    private sealed class Utf8Codec : IValueCodec<string>
    {
        public string Name => Utf8Name;

        public byte[] Encode(string value) => KeyEncoding.StrictUtf8.GetBytes(value);

        public string Decode(ReadOnlySpan<byte> bytes) => KeyEncoding.StrictUtf8.GetString(bytes);
    }

    private sealed class BytesCodec : IValueCodec<byte[]>
    {
        public string Name => "bytes";

        public byte[] Encode(byte[] value) => [.. value];

        public byte[] Decode(ReadOnlySpan<byte> bytes) => bytes.ToArray();
    }
}
