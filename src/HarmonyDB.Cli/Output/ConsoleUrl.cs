namespace HarmonyDB.Cli.Output;

/// <summary>The address of a node's web console.</summary>
internal static class ConsoleUrl
{
    /// <summary>What a browser on this machine opens for a node that listens at <paramref name="listener"/>.</summary>
    public static string Of(Uri listener)
    {
        // A browser cannot open the address that stands for all interfaces.
        string host = listener.Host is "0.0.0.0" or "[::]" ? "localhost" : listener.Host;
        return $"{listener.Scheme}://{host}:{listener.Port}/console/";
    }
}
