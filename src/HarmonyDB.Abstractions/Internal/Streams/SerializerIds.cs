namespace HarmonyDB.Client;

/// <summary>The serializers of events, snapshots and reminders whose payloads are JSON.</summary>
internal static class SerializerIds
{
    /// <summary>Akka.NET's default serializer.</summary>
    public const int AkkaJson = 1;

    /// <summary>Plain JSON, whose manifest names its type.</summary>
    public const int PlainJson = 4055;

    /// <summary>The format of <see cref="AkkaJson"/>, with what Akka.NET's own reader would lose.</summary>
    public const int TypedJson = 4056;

    /// <summary>Whether a serializer writes JSON with <c>$type</c>.</summary>
    public static bool NamesTypes(int id) => id is AkkaJson or TypedJson;

    public static bool IsJson(int id) => id is AkkaJson or PlainJson or TypedJson;
}
