namespace HarmonyDB.Archive;

/// <summary>The parts of <c>SCHEME://BUCKET/PREFIX?OPTIONS</c>. No error quotes it: it may hold a secret.</summary>
internal sealed class StoreUrl
{
    private readonly Dictionary<string, string> _options = [];

    /// <exception cref="ArgumentException">It is malformed, or has a credential or an unknown option.</exception>
    public StoreUrl(Uri url, string scheme, params string[] allowed)
    {
        ArgumentNullException.ThrowIfNull(url);
        Require(
            url is { IsAbsoluteUri: true, Host: not "", UserInfo: "", Port: -1, Fragment: "" } && url.Scheme == scheme
                && !url.AbsolutePath.AsSpan().ContainsAny("@&;"),
            $"Write the URL as {scheme}://NAME/PREFIX?OPTIONS, without a user or a port.");
        Bucket = url.Host;
        Root = RootOf(Uri.UnescapeDataString(url.AbsolutePath));
        foreach (string option in url.Query.TrimStart('?').Split('&', StringSplitOptions.RemoveEmptyEntries))
        {
            Require(
                option.Split('=', 2) is [var name, not "" and var value] && allowed.Contains(name)
                    && _options.TryAdd(name, Uri.UnescapeDataString(value)),
                $"An option is unknown, empty or repeated. The URL takes only {string.Join(" and ", allowed)}.");
        }

        Uri? endpoint = null;
        Require(
            !_options.TryGetValue("endpoint", out string? text)
                || (Uri.TryCreate(text, UriKind.Absolute, out endpoint) && endpoint.Scheme is "http" or "https"
                    && !text.AsSpan().ContainsAny("@?#;")),
            "Write the endpoint as https://HOST or http://HOST:PORT, without a user or a query.");
        Require((Region ?? "").All(c => char.IsAsciiLetterOrDigit(c) || c == '-'), "Name a region such as eu-west-1.");
        Endpoint = endpoint;
    }

    public string Bucket { get; }

    /// <summary>What all object names begin with.</summary>
    public string Root { get; }

    public Uri? Endpoint { get; }

    public string? Region => _options.GetValueOrDefault("region");

    /// <summary>Ends a prefix with a slash, so that "shop" does not include "shop2".</summary>
    public static string RootOf(string prefix)
    {
        ArgumentNullException.ThrowIfNull(prefix);
        return $"{prefix.TrimEnd('/')}/".TrimStart('/');
    }

    private static void Require(bool isMet, string remedy)
    {
        if (!isMet)
        {
            throw new ArgumentException($"{remedy} Credentials belong in the environment.");
        }
    }
}
