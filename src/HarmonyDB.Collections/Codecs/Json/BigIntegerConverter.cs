using System.Globalization;
using System.Numerics;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace HarmonyDB.Collections;

/// <summary>Stores a <see cref="BigInteger"/> as a JSON number.</summary>
internal sealed class BigIntegerConverter : JsonConverter<BigInteger>
{
    public override BigInteger Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        var json = JsonElement.ParseValue(ref reader);
        if (json.ValueKind != JsonValueKind.Object)
        {
            return BigInteger.Parse(json.ToString(), CultureInfo.InvariantCulture);
        }

        return Has(nameof(BigInteger.IsZero)) ? BigInteger.Zero
            : Has(nameof(BigInteger.IsOne)) ? BigInteger.One
            : throw new JsonException("Version 0.3.0 stored a BigInteger without its digits. Write the value again.");

        bool Has(string flag) =>
            json.TryGetProperty(options.PropertyNamingPolicy?.ConvertName(flag) ?? flag, out JsonElement value)
            && value.GetBoolean();
    }

    public override void Write(Utf8JsonWriter writer, BigInteger value, JsonSerializerOptions options) =>
        writer.WriteRawValue(value.ToString(CultureInfo.InvariantCulture));
}
