using System.Text.Json;
using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>The variants of the options that a program has given to a codec. Thread-safe.</summary>
internal sealed class CodecOptions(JsonSerializerOptions given)
{
    /// <summary>The options for everything but the two cases below.</summary>
    public JsonSerializerOptions Complete => field ??= Contracts.Complete(Basic);

    /// <summary>With the forms and the limit of stored values, but with System.Text.Json's own contracts.</summary>
    public JsonSerializerOptions Basic => field ??= WithStoredForms(given);

    /// <summary>Writes what release 0.10.0 reads: enums as numbers, and System.Text.Json's default depth.</summary>
    public JsonSerializerOptions Old => field ??= Contracts.Complete(given);

    /// <summary>A copy of options with the forms and the limit of stored values. Their own come first.</summary>
    private static JsonSerializerOptions WithStoredForms(JsonSerializerOptions given)
    {
        given.MakeReadOnly(populateMissingResolver: true);
        return new JsonSerializerOptions(given)
        {
            MaxDepth = given.MaxDepth == 0 ? StoredJsonLimits.MaxDepth : given.MaxDepth,
            Converters = { new EnumNameConverter(), new LocalTimeConverter() },
        };
    }
}
