using System.Globalization;
using Newtonsoft.Json;

namespace HarmonyDB.Hosting;

/// <summary>Stores a <see cref="TimeOnly"/> whole. Newtonsoft.Json 13.0.1 writes only its hours and minutes.</summary>
internal sealed class TimeOnlyConverter : JsonConverter
{
    public override bool CanConvert(Type objectType) =>
        objectType == typeof(TimeOnly) || objectType == typeof(TimeOnly?);

    public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer) =>
        writer.WriteValue(((TimeOnly)value!).ToString("HH:mm:ss.FFFFFFF", CultureInfo.InvariantCulture));

    // That version wrote midnight as an empty text.
    public override object? ReadJson(
        JsonReader reader, Type objectType, object? existingValue, JsonSerializer serializer) => reader.Value switch
        {
            null => null,
            "" => TimeOnly.MinValue,
            var text => TimeOnly.Parse($"{text}", CultureInfo.InvariantCulture),
        };
}
