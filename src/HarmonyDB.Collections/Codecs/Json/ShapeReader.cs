using System.Text;
using System.Text.Json;

namespace HarmonyDB.Collections;

/// <summary>Reads the JSON of a type, which another version of that type may have written. Thread-safe.</summary>
internal sealed class ShapeReader(Shape shape)
{
    private byte[][] FormerNames => field ??=
        [.. shape.Reachable.SelectMany(each => each.Outline.FormerNames).Distinct().Select(Encoding.UTF8.GetBytes)];

    /// <exception cref="Exception">It cannot be read, or reading it could change data.</exception>
    public object Read(ReadOnlySpan<byte> json)
    {
        // The search only saves an attempt that would have to be repeated.
        int calls = UnknownMemberCounter.Calls;
        object? value = HasTextOfFormerName(json) ? null : TryDeserialize(json);
        if (value is not null && UnknownMemberCounter.Calls == calls)
        {
            return value;
        }

        byte[]? changed = Update(json);
        json = changed ?? json;
        try
        {
            return (changed is null ? value : null) ?? Deserialize(json)
                ?? throw new JsonException("The value is null.");
        }
        catch (JsonException e) when (shape.HasEnums && e.Path is not null)
        {
            throw new JsonException($"{e.Message} If a member of an enum was renamed, add [FormerName] to it.", e);
        }
        finally
        {
            UnknownMemberCounter.Clear();
        }
    }

    /// <summary>Stored JSON with today's names; null if it has them.</summary>
    /// <exception cref="JsonException">It may have another type, or a member that was renamed.</exception>
    public byte[]? Update(ReadOnlySpan<byte> json)
    {
        byte[]? changed = TypeChanges.Apply(shape.Outline, json, shape.ReaderOptions);
        return UnknownMembers.AreAll(shape, changed ?? json)
            ? throw new JsonException(
                $"The value has no member in common with {shape.Type}. Read it as the type that wrote it, or add "
                + "[FormerName] to renamed members and [RemovedMember] to the type.")
            : changed;
    }

    private bool HasTextOfFormerName(ReadOnlySpan<byte> json)
    {
        foreach (byte[] name in FormerNames)
        {
            if (json.IndexOf(name) >= 0)
            {
                return true;
            }
        }

        return false;
    }

    private object? TryDeserialize(ReadOnlySpan<byte> json)
    {
        try
        {
            return Deserialize(json);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // A constructor may reject the default of a renamed parameter. Any other failure comes again.
            return null;
        }
    }

    // The completed contract may fail at a read-only member, which System.Text.Json alone leaves to the constructor.
    private object? Deserialize(ReadOnlySpan<byte> json)
    {
        try
        {
            return JsonSerializer.Deserialize(json, shape.Contract);
        }
        catch (NotSupportedException)
        {
            object? plain = JsonSerializer.Deserialize(json, shape.Type, shape.Options.Basic);
            var reader = new Utf8JsonReader(json, shape.ReaderOptions);
            JsonElement stored = JsonElement.ParseValue(ref reader);
            if (!IsWrittenAs(shape.Contract.Options) && !IsWrittenAs(shape.Options.Old))
            {
                throw;
            }

            return plain;

            bool IsWrittenAs(JsonSerializerOptions options) =>
                JsonElement.DeepEquals(stored, JsonSerializer.SerializeToElement(plain, shape.Type, options));
        }
    }
}
