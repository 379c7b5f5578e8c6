using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace HarmonyDB.Collections;

/// <summary>Finds and keeps the members of stored JSON that this program's types lack.</summary>
internal static class UnknownMembers
{
    /// <summary>Whether an object, or the first in a collection, has members but none of its type's.</summary>
    public static bool AreAll(Shape shape, ReadOnlySpan<byte> json)
    {
        Utf8JsonReader reader = Open(shape, json);
        while (shape.Kind != JsonTypeInfoKind.Object && Fits(shape, reader.TokenType))
        {
            shape = shape.Element;
            if (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
            {
                reader.Read();
            }
        }

        if (!Fits(shape, reader.TokenType) || shape.HandlesUnknownMembers)
        {
            return false;
        }

        bool hasUnknown = false;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            if (shape.Find(ref reader) is not null || IsDiscriminator(shape, ref reader))
            {
                return false;
            }

            hasUnknown |= !IsReference(reader.ValueSpan) && !shape.Outline.IsRemoved(reader.GetString()!);
            reader.Skip();
        }

        return hasUnknown && shape.Members.Any(member => member.IsAlwaysWritten);
    }

    /// <inheritdoc cref="IMergingCodec.KeepUnknownMembers"/>
    public static byte[] Keep(Shape shape, ReadOnlySpan<byte> stored, byte[] replacement)
    {
        try
        {
            Utf8JsonReader reader = Open(shape, stored);
            if (!Exist(shape, ref reader))
            {
                return replacement;
            }

            stored = shape.Reader.Update(stored) ?? stored;
            var merged = new ArrayBufferWriter<byte>();
            using (var writer = new Utf8JsonWriter(merged, new() { Encoder = shape.Contract.Options.Encoder }))
            {
                Merge(writer, shape, Parse(shape, stored), Parse(shape, replacement));
            }

            return merged.WrittenSpan.ToArray();
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // A value that this program cannot read must remain replaceable.
            return replacement;
        }
    }

    private static bool Exist(Shape? shape, ref Utf8JsonReader reader)
    {
        if (shape is null || !(Fits(shape, reader.TokenType) || IsWrappedArray(shape, reader.TokenType)))
        {
            reader.Skip();
            return false;
        }

        while (reader.Read() && reader.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray))
        {
            Shape? inner = shape.Kind == JsonTypeInfoKind.Object ? null : shape.Element;
            if (reader.TokenType == JsonTokenType.PropertyName)
            {
                if (IsDiscriminator(shape, ref reader))
                {
                    shape = shape.Derived(JsonElement.ParseValue(ref reader).ToString()) ?? shape;
                    continue;
                }

                if (shape.Kind == JsonTypeInfoKind.Enumerable)
                {
                    inner = shape;
                }
                else if (shape.Find(ref reader) is { } member)
                {
                    inner = member.Shape;
                }
                else if (inner is null && !shape.HandlesUnknownMembers && !IsReference(reader.ValueSpan))
                {
                    return true;
                }

                reader.Read();
            }

            if (Exist(inner, ref reader))
            {
                return true;
            }
        }

        return false;
    }

    private static void Merge(Utf8JsonWriter writer, Shape? shape, JsonElement stored, JsonElement next)
    {
        switch (shape?.Kind, stored.ValueKind, next.ValueKind)
        {
            case (JsonTypeInfoKind.Enumerable, JsonValueKind.Array, JsonValueKind.Array):
                MergeArray(writer, shape!.Element, [.. stored.EnumerateArray()], [.. next.EnumerateArray()]);
                break;
            case (not (null or JsonTypeInfoKind.None), JsonValueKind.Object, JsonValueKind.Object)
                when ClassOf(shape!, next) is { } actual && actual == ClassOf(shape!, stored)
                    && (writer.CurrentDepth == 0 || IdOf(actual, stored) is not { } id || id == IdOf(actual, next))
                    && !next.TryGetProperty("$ref", out _):
                MergeObject(writer, actual, stored, next);
                break;
            default:
                writer.WriteRawValue(JsonMarshal.GetRawUtf8Value(next), skipInputValidation: true);
                break;
        }
    }

    private static void MergeObject(Utf8JsonWriter writer, Shape shape, JsonElement stored, JsonElement next)
    {
        Dictionary<string, JsonProperty> left = [];
        foreach (JsonProperty member in stored.EnumerateObject())
        {
            left[shape.Find(member.Name)?.Property.Name ?? member.Name] = member;
        }

        writer.WriteStartObject();
        foreach (JsonProperty member in next.EnumerateObject())
        {
            Shape? inner = shape.Kind switch
            {
                JsonTypeInfoKind.Object => shape.Find(member.Name)?.Shape,
                JsonTypeInfoKind.Dictionary => shape.Element,
                _ => shape,
            };
            left.Remove(member.Name, out JsonProperty old);
            writer.WritePropertyName(member.Name);
            Merge(writer, inner, old.Value, member.Value);
        }

        if (shape is { Kind: JsonTypeInfoKind.Object, HandlesUnknownMembers: false })
        {
            foreach (JsonProperty member in left.Values.Where(member =>
                shape.Find(member.Name) is null && !IsReference(JsonMarshal.GetRawUtf8PropertyName(member))))
            {
                RejectReferences(shape, member);
                member.WriteTo(writer);
            }
        }

        writer.WriteEndObject();
    }

    // A position does not identify an element. A unique id does, and so does unchanged content. Equal elements are
    // paired in order, but only if their number is unchanged.
    private static void MergeArray(Utf8JsonWriter writer, Shape shape, JsonElement[] stored, JsonElement[] next)
    {
        var storedById = stored.ToLookup(element => IdOf(shape, element));
        var nextById = next.ToLookup(element => IdOf(shape, element));
        string[] identities = [.. next.Select(Identity)];
        var counts = identities.CountBy(identity => identity).ToDictionary();
        var matches = stored.GroupBy(Identity)
            .Where(equal => equal.Count() == counts.GetValueOrDefault(equal.Key))
            .ToDictionary(equal => equal.Key, equal => new Queue<JsonElement>(equal));

        writer.WriteStartArray();
        for (int i = 0; i < next.Length; i++)
        {
            Merge(writer, shape, matches.GetValueOrDefault(identities[i])?.Dequeue() ?? default, next[i]);
        }

        writer.WriteEndArray();

        string Identity(JsonElement element) =>
            IdOf(shape, element) is { } id && storedById[id].Count() == 1 && nextById[id].Count() == 1
                ? $"id {id}"
                : KnownContent(shape, element);
    }

    private static string KnownContent(Shape? shape, JsonElement json)
    {
        try
        {
            return shape is null
                ? json.GetRawText()
                : JsonSerializer.Serialize(json.Deserialize(shape.Contract), shape.Contract);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The program's constructors and converters may throw anything at what another version stored.
            return json.GetRawText();
        }
    }

    private static string? IdOf(Shape declared, JsonElement json)
    {
        if (json.ValueKind != JsonValueKind.Object || ClassOf(declared, json) is not { Ids: [_, ..] ids })
        {
            return null;
        }

        string?[] parts = Array.ConvertAll(ids, id =>
            json.TryGetProperty(id.Property.Name, out JsonElement part) && part.ValueKind != JsonValueKind.Null
                ? KnownContent(id.Shape, part)
                : null);
        return parts.Contains(null) ? null : string.Join(',', parts);
    }

    private static Shape? ClassOf(Shape shape, JsonElement json) =>
        shape.Discriminator is { } name && json.TryGetProperty(name, out JsonElement value)
            ? shape.Derived(value.ToString())
            : shape;

    // Each write numbers its references afresh, so those in a kept member would point to other objects.
    private static void RejectReferences(Shape shape, JsonProperty member)
    {
        ReadOnlySpan<byte> json = JsonMarshal.GetRawUtf8Value(member.Value);
        if (shape.Contract.Options.ReferenceHandler is not null
            && (json.IndexOf("\"$id\":"u8) >= 0 || json.IndexOf("\"$ref\":"u8) >= 0))
        {
            throw new NotSupportedException(
                $"{shape.Type} lacks the stored member {member.Name}, which has preserved references and cannot be "
                + "kept. Add the property, with [JsonIgnore] if it may be erased.");
        }
    }

    private static bool Fits(Shape shape, JsonTokenType token) => shape.Kind != JsonTypeInfoKind.None
        && token == (shape.Kind == JsonTypeInfoKind.Enumerable ? JsonTokenType.StartArray : JsonTokenType.StartObject);

    // With preserved references, an array is the member $values of an object.
    private static bool IsWrappedArray(Shape shape, JsonTokenType token) =>
        shape.Kind == JsonTypeInfoKind.Enumerable && token == JsonTokenType.StartObject;

    private static bool IsReference(ReadOnlySpan<byte> name) =>
        name.SequenceEqual("$id"u8) || name.SequenceEqual("$ref"u8);

    private static bool IsDiscriminator(Shape shape, ref Utf8JsonReader reader) =>
        shape.Discriminator is { } name && reader.ValueTextEquals(name);

    private static JsonElement Parse(Shape shape, ReadOnlySpan<byte> json)
    {
        Utf8JsonReader reader = Open(shape, json);
        return JsonElement.ParseValue(ref reader);
    }

    private static Utf8JsonReader Open(Shape shape, ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json, shape.ReaderOptions);
        reader.Read();
        return reader;
    }
}
