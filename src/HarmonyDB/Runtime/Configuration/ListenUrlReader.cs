namespace HarmonyDB.Configuration;

/// <summary>Reads a list of URLs to listen at.</summary>
internal static class ListenUrlReader
{
    private const int MaxCount = 16;

    /// <summary>Returns the well-formed URLs. All others, and those that are not safe, are noted as problems.</summary>
    public static Uri[] Read(SettingsReader reader, string path, bool hasTls, bool isInsecure, string otherRemedy = "")
    {
        var urls = new List<Uri>();
        foreach (string text in reader.Texts(path))
        {
            if (!Uri.TryCreate(text, UriKind.Absolute, out Uri? url)
                || url is not { Scheme: "http" or "https", PathAndQuery: "/", UserInfo: "" })
            {
                reader.Problems.Add($"{path} has \"{text}\"; it must be http://host:port or https://host:port.");
                continue;
            }

            urls.Add(url);
            if (url.Scheme == Uri.UriSchemeHttps && !hasTls)
            {
                reader.Problems.Add($"{path} has {text}, but harmony.server.tls.cert-file and key-file are not set.");
            }
            else if (url.Scheme == Uri.UriSchemeHttp && !isInsecure && !NodeSettings.IsLoopback(url.DnsSafeHost))
            {
                reader.Problems.Add(
                    $"{path} has {text}, which is clear text beyond loopback. Use https. "
                    + $"{ServerSettings.ClearTextRemedy}{otherRemedy}");
            }
        }

        if (urls.Count > MaxCount)
        {
            reader.Problems.Add($"{path} has {urls.Count} URLs; it may have {MaxCount}.");
        }

        return [.. urls];
    }
}
