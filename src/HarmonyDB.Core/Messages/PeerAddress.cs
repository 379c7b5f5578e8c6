using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace HarmonyDB.Messages;

/// <summary>Parses and compares addresses of the form <c>host:port</c>. Nothing is resolved.</summary>
internal static class PeerAddress
{
    /// <summary>Splits an address. An IPv6 host may have brackets; the result has none.</summary>
    /// <returns>Null if it is not <c>host:port</c>.</returns>
    public static DnsEndPoint? Parse(string text)
    {
        int colon = text.LastIndexOf(':');
        string host = text[..Math.Max(colon, 0)].Trim('[', ']');
        return Uri.CheckHostName(host) != UriHostNameType.Unknown
            && ushort.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out ushort port)
            && port > 0
                ? new DnsEndPoint(host, port)
                : null;
    }

    /// <summary>Whether it is <c>host:port</c> with a host that can be connected to, unlike 0.0.0.0.</summary>
    public static bool IsReachable(string text) => Parse(text) is { } endpoint && !IsWildcard(endpoint.Host);

    public static bool IsWildcard(string host) =>
        IPAddress.TryParse(host, out IPAddress? ip) && (ip.Equals(IPAddress.Any) || ip.Equals(IPAddress.IPv6Any));

    /// <summary>
    /// Spells an IP address as Akka.Remote does, which drops messages for any other spelling of its own address.
    /// Letter case stays, since Akka.Remote ignores it, and so does text that is no address.
    /// </summary>
    public static string Normalize(string text)
    {
        if (Parse(text) is not { } endpoint)
        {
            return text;
        }

        string host = endpoint.Host;
        if (IPAddress.TryParse(host, out IPAddress? ip))
        {
            // A socket reports an IPv4-mapped address as IPv4.
            ip = ip.IsIPv4MappedToIPv6 ? ip.MapToIPv4() : ip;
            host = host.Equals(ip.ToString(), StringComparison.OrdinalIgnoreCase) ? host : ip.ToString();
            host = ip.AddressFamily == AddressFamily.InterNetworkV6 ? $"[{host}]" : host;
        }

        return $"{host}:{endpoint.Port}";
    }

    /// <summary>Whether two texts spell the same address.</summary>
    public static bool AreSame(string a, string b) => a.Equals(b, StringComparison.OrdinalIgnoreCase)
        || Normalize(a).Equals(Normalize(b), StringComparison.OrdinalIgnoreCase);
}
