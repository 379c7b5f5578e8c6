using System.Globalization;

namespace HarmonyDB.Server.Client;

/// <summary>The HTTP status with which a proxy has responded in place of a node.</summary>
internal static class ProxyStatus
{
    // How Grpc.Net.Client reports a response that is not gRPC. It derives a status code from the HTTP status.
    private const string Prefix = "Bad gRPC response. HTTP status code: ";

    /// <summary>The status in a failure's detail; null if no proxy has responded.</summary>
    public static int? In(string detail) =>
        detail.StartsWith(Prefix, StringComparison.Ordinal) && detail.Length >= Prefix.Length + 3
        && int.TryParse(detail.AsSpan(Prefix.Length, 3), CultureInfo.InvariantCulture, out int status)
            ? status
            : null;

    /// <summary>What a status means, and its remedy.</summary>
    public static string Describe(int status) => "from a proxy or a web server, and not from a node: " + status switch
    {
        404 => "it has no route for this call; pass all paths to the nodes, as gRPC",
        413 => "it limits the size of a request; lift that limit (nginx: client_max_body_size 0)",
        502 or 503 or 504 => "it reaches no node; check that they run, and its addresses and TLS for them",
        _ => "see its log",
    };
}
