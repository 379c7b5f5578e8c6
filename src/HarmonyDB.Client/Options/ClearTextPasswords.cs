namespace HarmonyDB.Server.Client;

/// <summary>Where a password may not go.</summary>
internal static class ClearTextPasswords
{
    /// <summary>Why a password is not sent.</summary>
    public const string Problem =
        "A password would go in clear text beyond loopback. Use https://. If the network is protected otherwise, set "
        + "Insecure=true, or pass --insecure-transport to harmony.";

    /// <summary>Whether others on the network could read what is sent to an endpoint.</summary>
    public static bool IsExposed(Uri endpoint) => endpoint.Scheme == Uri.UriSchemeHttp && !endpoint.IsLoopback;

    /// <summary>An invalid endpoint for a message. It may be a connection string, or a URL with a login.</summary>
    public static string Shown(string endpoint) => endpoint.AsSpan().ContainsAny('@', '=') ? "***" : endpoint;
}
