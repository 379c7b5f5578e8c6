using System.Net;
using System.Text.RegularExpressions;

namespace HarmonyDB.Site;

/// <summary>
/// Checks that each link within the site leads to a file and an anchor, since docfx does not check those that it
/// generates. Links to other sites are not followed.
/// </summary>
internal static partial class LinkCheck
{
    /// <summary>Prints the broken links and a summary.</summary>
    public static bool Passes(string site)
    {
        var pages = Directory.GetFiles(site, "*.html", SearchOption.AllDirectories)
            .ToDictionary(page => page, File.ReadAllText);
        var anchors = pages.SelectMany(page => Values(Id(), page.Value), (page, id) => (page.Key, id)).ToHashSet();
        var links = pages.SelectMany(page => Values(LocalLink(), page.Value), (page, url) => (page.Key, url)).ToList();
        int broken = 0;
        foreach ((string page, string url) in links)
        {
            string[] parts = Array.ConvertAll(url.Split('#', 2), Uri.UnescapeDataString);
            string target = parts[0] == "" ? page : Path.GetFullPath(parts[0], Path.GetDirectoryName(page)!);
            if (parts is [_, not ""] ? !anchors.Contains((target, parts[1])) : !File.Exists(target))
            {
                Console.WriteLine($"FAILED: {Path.GetRelativePath(site, page)} has a broken link to {url}");
                broken++;
            }
        }

        Console.WriteLine($"{pages.Count} pages, {links.Count} links, {broken} broken.");
        return links.Count > 0 && broken == 0;
    }

    private static IEnumerable<string> Values(Regex attribute, string html) =>
        attribute.Matches(html).Select(match => WebUtility.HtmlDecode(match.Groups[1].Value)).Distinct();

    [GeneratedRegex("<[^<>]* id=\"([^\"]+)\"")]
    private static partial Regex Id();

    [GeneratedRegex("<[^<>]* (?:href|src)=\"(?!\\w+:)([^\"]+)\"")]
    private static partial Regex LocalLink();
}
