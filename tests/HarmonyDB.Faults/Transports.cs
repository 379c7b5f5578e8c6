namespace HarmonyDB.Faults;

/// <summary>Chooses <c>harmony.transport</c> for the applications of a run.</summary>
internal static class Transports
{
    public static string Of(int seed) => seed % 2 == 0 ? "dotnetty" : "sockets";
}
