using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace HarmonyDB.Collections;

/// <summary>
/// Reads a local <see cref="DateTime"/> with the date and the clock time that were written, in any time zone. Its JSON
/// is unchanged, and has the writer's offset.
/// </summary>
internal sealed class LocalTimeConverter : JsonConverter<DateTime>
{
    private const int OffsetLength = 6;

    private static readonly JsonConverter<DateTime> Standard = JsonMetadataServices.DateTimeConverter;

    [ThreadStatic]
    private static bool _readsInstants;

    // How often this thread has asked how to read a local time.
    [ThreadStatic]
    private static int _localTimes;

    /// <summary>Whether this thread converts local times to its own zone, and so keeps their instants.</summary>
    public static bool ReadsInstants
    {
        get
        {
            _localTimes = unchecked(_localTimes + 1);
            return _readsInstants;
        }
    }

    /// <summary>Sets <see cref="ReadsInstants"/> until the result is disposed.</summary>
    public static ReadScope Read(bool instants)
    {
        var scope = new ReadScope(_readsInstants, _localTimes);
        _readsInstants = instants;
        return scope;
    }

    /// <summary>The clock time of a text such as 2026-03-04T05:06:07+01:00; null if it has no offset.</summary>
    public static DateTime? ClockTimeOf(ReadOnlySpan<char> text) =>
        text is [_, _, _, _, '-', _, _, '-', _, _, 'T', .., '+' or '-', _, _, ':', _, _]
        && DateTime.TryParse(text[..^OffsetLength], System.Globalization.CultureInfo.InvariantCulture, out var time)
            ? DateTime.SpecifyKind(time, DateTimeKind.Local)
            : null;

    public override DateTime Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        bool isValid = reader.TryGetDateTime(out DateTime time);
        return isValid && time.Kind != DateTimeKind.Local ? time : Local(in reader, isValid ? time : null);
    }

    public override DateTime ReadAsPropertyName(
        ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        DateTime time = Standard.ReadAsPropertyName(ref reader, typeToConvert, options);
        return time.Kind == DateTimeKind.Local ? Local(in reader, time) : time;
    }

    public override void Write(Utf8JsonWriter writer, DateTime value, JsonSerializerOptions options) =>
        writer.WriteStringValue(value);

    public override void WriteAsPropertyName(Utf8JsonWriter writer, DateTime value, JsonSerializerOptions options) =>
        Standard.WriteAsPropertyName(writer, value, options);

    // In the writer's zone the converted time is better: it also knows which of two repeated hours it is in.
    private static DateTime Local(in Utf8JsonReader reader, DateTime? converted)
    {
        DateTime? clock = ClockTimeOf(reader.GetString());
        return (ReadsInstants || clock == converted ? converted : null) ?? clock ?? converted
            ?? throw new JsonException();
    }

    /// <summary>The time in which a thread reads one value.</summary>
    internal readonly ref struct ReadScope(bool readInstantsBefore, int localTimesBefore) : IDisposable
    {
        /// <summary>Whether what it has read so far depends on <see cref="ReadsInstants"/>.</summary>
        public bool HasMetLocalTime => _localTimes != localTimesBefore;

        public void Dispose() => _readsInstants = readInstantsBefore;
    }
}
