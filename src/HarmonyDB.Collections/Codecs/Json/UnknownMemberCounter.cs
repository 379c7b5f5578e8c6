using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace HarmonyDB.Collections;

/// <summary>
/// Notices the stored members that a type lacks while it is read, so that other reads need no second pass. It gives
/// each contract a property for extension data, which System.Text.Json gets for every such member.
/// </summary>
internal static class UnknownMemberCounter
{
    private static readonly Func<object, object?> Getter = _ => Count();

    [ThreadStatic]
    private static Dictionary<string, JsonElement>? _discarded;

    [ThreadStatic]
    private static int _calls;

    /// <summary>Changes during a read on this thread if that meets an unknown member.</summary>
    public static int Calls => _calls;

    public static bool Is(JsonPropertyInfo property) => property.Get == Getter;

    public static void AddTo(JsonTypeInfo contract)
    {
        if (contract.Kind == JsonTypeInfoKind.Object && !HandlesUnknownMembers(contract))
        {
            JsonPropertyInfo property =
                contract.CreateJsonPropertyInfo(typeof(Dictionary<string, JsonElement>), "$unknown");
            property.Get = Getter;
            property.Set = static (_, _) => { };
            property.ShouldSerialize = static (_, _) => false;
            property.IsExtensionData = true;
            contract.Properties.Add(property);
        }
    }

    /// <summary>Whether a type collects or rejects unknown members itself.</summary>
    public static bool HandlesUnknownMembers(JsonTypeInfo contract) =>
        contract.Properties.Any(property => property.IsExtensionData && !Is(property))
        || (contract.UnmappedMemberHandling ?? contract.Options.UnmappedMemberHandling)
            != JsonUnmappedMemberHandling.Skip;

    /// <summary>Frees the last unknown member.</summary>
    public static void Clear() => _discarded?.Clear();

    private static Dictionary<string, JsonElement> Count()
    {
        _calls++;
        Clear();
        return _discarded ??= [];
    }
}
