using System.Text.Json;
using System.Text.Json.Serialization;

namespace HarmonyDB.Collections;

/// <summary>Stores an enum by name, unless it has a converter of its own. Numbers are read too.</summary>
internal sealed class EnumNameConverter : JsonConverterFactory
{
    private static readonly JsonStringEnumConverter ByName = new();

    public static bool AppliesTo(Type type) =>
        type.IsEnum && !type.IsDefined(typeof(JsonConverterAttribute), inherit: false);

    public override bool CanConvert(Type typeToConvert) => AppliesTo(typeToConvert);

    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) =>
        ByName.CreateConverter(typeToConvert, options);
}
