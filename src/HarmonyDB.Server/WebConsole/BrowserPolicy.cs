using System.Net;
using Microsoft.AspNetCore.Http;

namespace HarmonyDB.Server.WebConsole;

/// <summary>
/// Decides which requests of web pages are served: only those of the console itself. Any other page that an operator
/// visits could otherwise use the API, directly or by pointing its own DNS name at this node (DNS rebinding, S14).
/// </summary>
/// <param name="isConsoleEnabled">If false, no page is served.</param>
/// <param name="hosts">The DNS names that are known to mean this node.</param>
internal sealed class BrowserPolicy(bool isConsoleEnabled, IEnumerable<string> hosts)
{
    private readonly HashSet<string> _hosts = new(hosts.Append("localhost"), StringComparer.OrdinalIgnoreCase);

    /// <summary>Whether the console is served.</summary>
    public bool IsConsoleEnabled => isConsoleEnabled;

    /// <summary>
    /// Whether the request names this node by an IP address, which cannot be rebound, or by a known name.
    /// </summary>
    public bool IsOwnHost(HttpRequest request) =>
        request.Host.Host is var host && (_hosts.Contains(host) || IPAddress.TryParse(host, out _));

    /// <summary>
    /// Whether an API request may be served. Browsers send <c>Origin</c> with every POST; other clients do not.
    /// </summary>
    public bool Allows(HttpRequest request)
    {
        if (!request.Headers.TryGetValue("Origin", out var origin))
        {
            return true;
        }

        // Behind a proxy that terminates TLS, the page is https and the request is not.
        string host = request.Headers.Host.ToString();
        return isConsoleEnabled && IsOwnHost(request)
            && (origin == $"https://{host}" || (!request.IsHttps && origin == $"http://{host}"));
    }
}
