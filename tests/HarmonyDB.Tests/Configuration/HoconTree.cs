using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace HarmonyDB.Tests.Configuration;

/// <summary>Prints a configuration on one line with sorted keys, so that two can be compared.</summary>
internal static class HoconTree
{
    public static string Print(Config config) => Print(config.Root)[1..^1];

    private static string Print(HoconValue value)
    {
        if (value.IsObject())
        {
            IEnumerable<string> fields = value.GetObject().Items
                .OrderBy(field => field.Key, StringComparer.Ordinal)
                .Select(field => $"{field.Key}={Print(field.Value)}");
            return $"{{{string.Join(',', fields)}}}";
        }

        return value.IsString() ? value.GetString() ?? "null" : $"[{string.Join(',', value.GetArray().Select(Print))}]";
    }
}
