using System.Text.Json;
using System.Text.RegularExpressions;

namespace HarmonyDB.Site;

/// <summary>
/// Keeps the manual's earlier addresses working. Each line of redirects.txt has an old address and the new one, both
/// relative to docs. A fragment without a line of its own is passed on to its page's new address.
/// </summary>
internal static partial class Redirects
{
    /// <summary>Writes the redirects as links, so <see cref="LinkCheck"/> finds those that lead nowhere.</summary>
    /// <param name="list">The path of redirects.txt.</param>
    /// <param name="docs">The directory of the built site that has the pages of docs.</param>
    /// <returns>Whether the list is valid. If not, its problems are printed.</returns>
    public static bool TryWrite(string list, string docs)
    {
        string[] lines = [.. File.ReadLines(list).Select(line => line.Trim()).Where(line => line is [not '#', ..])];
        Redirect[] redirects = [.. lines.Where(line => Line().IsMatch(line)).Select(line => Parse(line, docs))];
        string[] problems =
        [
            .. lines.Where(line => !Line().IsMatch(line)).Select(line => $"\"{line}\" is not two addresses of pages"),
            .. from redirect in redirects
               let problem = ProblemOf(redirect, redirects)
               where problem is not null
               select $"\"{redirect.Text}\" {problem}",
        ];
        if (problems.Length > 0)
        {
            Array.ForEach(problems, problem => Console.WriteLine($"FAILED: {list}: {problem}."));
            return false;
        }

        foreach (var page in redirects.GroupBy(redirect => redirect.From.Page))
        {
            Write(page.Key, page.ToDictionary(redirect => redirect.From.Fragment, redirect => redirect.Url));
        }

        return true;
    }

    private static Redirect Parse(string line, string docs)
    {
        GroupCollection parts = Line().Match(line).Groups;
        return new Redirect(line, AddressOf("from"), AddressOf("to"));

        Address AddressOf(string side) =>
            new(Path.GetFullPath($"{parts[side].Value}.html", docs), parts[$"{side}Fragment"].Value);
    }

    private static string? ProblemOf(Redirect redirect, Redirect[] all)
    {
        if (!File.Exists(redirect.To.Page))
        {
            return "leads to no page";
        }

        if (all.Count(other => other.From == redirect.From) > 1)
        {
            return "repeats an old address";
        }

        if (all.Any(other => other.From == redirect.To))
        {
            return "leads to another redirect";
        }

        if (File.Exists(redirect.From.Page))
        {
            return redirect.From.Fragment == "" ? "would hide a page" : null;
        }

        var wholePage = new Address(redirect.From.Page, "");
        return all.Any(other => other.From == wholePage) ? null : "needs a line for its old page";
    }

    // A server never sees the fragment, so a script chooses. A page that still exists gets it for its moved sections.
    private static void Write(string page, Dictionary<string, string> urlsByFragment)
    {
        string html = File.Exists(page) ? File.ReadAllText(page) : MovedPage(urlsByFragment[""]);
        string forwarding = $$"""
            {{string.Concat(urlsByFragment.Values.Select(url => $"<link rel=\"related\" href=\"{url}\">"))}}
            <script>
              {
                const moved = {{JsonSerializer.Serialize(urlsByFragment)}};
                const url = moved[location.hash] ?? moved[""]?.replace(/#.*/, "").concat(location.hash);
                if (url) location.replace(url);
              }
            </script>
            """;
        Directory.CreateDirectory(Path.GetDirectoryName(page)!);
        File.WriteAllText(page, html.Replace("</head>", $"{forwarding}</head>", StringComparison.Ordinal));
    }

    private static string MovedPage(string url) => $"""
        <!DOCTYPE html>
        <html lang="en">
        <head>
        <meta charset="utf-8">
        <title>This page has moved</title>
        <noscript><meta http-equiv="refresh" content="0; url={url}"></noscript>
        </head>
        <body><a href="{url}">This page has moved.</a></body>
        </html>
        """;

    [GeneratedRegex(@"^(?<from>\w[\w/-]*)\.md(?<fromFragment>#[\w-]+)?\s+(?<to>[\w./-]+)\.md(?<toFragment>#[\w-]+)?$")]
    private static partial Regex Line();

    /// <summary>The full path of a built page, and a fragment that is empty or begins with #.</summary>
    private sealed record Address(string Page, string Fragment);

    private sealed record Redirect(string Text, Address From, Address To)
    {
        public string Url =>
            Path.GetRelativePath(Path.GetDirectoryName(From.Page)!, To.Page).Replace('\\', '/') + To.Fragment;
    }
}
