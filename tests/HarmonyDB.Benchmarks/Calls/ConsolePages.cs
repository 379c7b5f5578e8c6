using System.Net;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;

namespace HarmonyDB.Benchmarks.Calls;

/// <summary>Makes the requests for data with which the console's scripts fill its pages.</summary>
/// <remarks>As in those scripts, a key is a string with one character for each byte.</remarks>
internal sealed class ConsolePages(Uri server, CancellationToken token) : IDisposable
{
    private const string Root = "/harmony/collections/";
    private const int PageRows = 25;
    private const int PageEvents = 21;
    private const int FolderBatch = 500;

    // A browser has as many connections to a server.
    private readonly HttpClient _http = new(new SocketsHttpHandler { MaxConnectionsPerServer = 6, UseProxy = false })
    {
        BaseAddress = new Uri(server, "/v3/"),
    };

    public static string PrefixOf(string collection) => $"{Root}{collection}/";

    public async Task LogInAsync(NetworkCredential user)
    {
        JsonNode login = await CallAsync("auth/authenticate", new { name = user.UserName, password = user.Password });
        _http.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", (string?)login["token"]);
    }

    /// <summary>The first page of collections, with their counts.</summary>
    public async Task CollectionsAsync()
    {
        List<string> names = [];
        string start = Root;
        while (names.Count <= PageRows && await KeysAsync(start, EndOf(Root), 1) is [var key])
        {
            names.Add(FolderOf(key));
            start = EndOf(PrefixOf(names[^1]));
        }

        await Task.WhenAll(names.Take(PageRows).Select(DescribeAsync));
    }

    /// <summary>One collection's counts and first entries.</summary>
    public async Task CollectionAsync(string name)
    {
        string folder = $"{PrefixOf(name)}{(await DescribeAsync(name) == "queue" ? 'q' : 'e')}/";
        await RangeAsync(folder, EndOf(folder), new() { ["limit"] = PageRows });
    }

    /// <summary>The folder of all collections on the page of keys, with the number of keys in each.</summary>
    public Task KeysAsync() => Task.WhenAll(ListFoldersAsync(), CountAsync(Root, EndOf(Root), serializable: true));

    /// <summary>A journal's totals and first streams, and the newest events: of all, a stream or a tag.</summary>
    public Task JournalAsync(string journal, string? stream = null, string? tag = null) => Task.WhenAll(
    [
        CallAsync("journal/stats", new { journal, with_journals = true, with_rules = true }),
        FindStreamsAsync(journal, ""),
        ReadAllAsync(
            "journal/events",
            new { journal, stream, tag, include_skipped = true, with_hashes = true, last = PageEvents }),
        .. stream is null ? (Task[])[] :
        [
            CallAsync("journal/get", new { journal, stream }),
            ReadAllAsync("journal/snapshots", new { journal, stream }),
        ],
    ]);

    /// <summary>The first page of the streams whose names contain a text.</summary>
    public async Task FindStreamsAsync(string journal, string contains)
    {
        int found = 0;
        await foreach (JsonNode response in StreamAsync("journal/ids", new { journal, contains }))
        {
            if ((found += response["streams"]?.AsArray().Count ?? 0) >= PageEvents)
            {
                return;
            }
        }
    }

    public void Dispose() => _http.Dispose();

    private static string EndOf(string prefix) => prefix[..^1] + (char)(prefix[^1] + 1);

    private static string FolderOf(string key) => key[Root.Length..].Split('/')[0];

    private static string Encode(string key) => Convert.ToBase64String(Encoding.Latin1.GetBytes(key));

    private static string Decode(JsonNode? key) => Encoding.Latin1.GetString(Convert.FromBase64String((string)key!));

    // Returns the collection's kind.
    private async Task<string?> DescribeAsync(string name)
    {
        string prefix = PrefixOf(name);
        if ((await RangeAsync($"{prefix}definition", $"{prefix}definition\0", []))["kvs"] is not JsonArray stored)
        {
            return null;
        }

        string? kind = (string?)JsonNode.Parse(Decode(stored[0]!["value"]))!["kind"];
        if (kind is "counter" or "sequence")
        {
            await RangeAsync($"{prefix}state", $"{prefix}state\0", []);
            await RangeAsync($"{prefix}e/", EndOf($"{prefix}e/"), []);
            return kind;
        }

        // All items of the queue are due.
        foreach (char folder in kind == "queue" ? "eqx" : "e")
        {
            await CountAsync($"{prefix}{folder}/", EndOf($"{prefix}{folder}/"), serializable: false);
        }

        return kind;
    }

    private async Task ListFoldersAsync()
    {
        string start = Root;
        while (await KeysAsync(start, EndOf(Root), FolderBatch) is { Length: FolderBatch } keys)
        {
            start = EndOf(PrefixOf(FolderOf(keys[^1])));
            await CountAsync($"{keys[^1]}\0", start, serializable: true);
        }
    }

    private async Task<string[]> KeysAsync(string start, string end, int limit)
    {
        JsonNode response = await RangeAsync(start, end, new() { ["limit"] = limit, ["keys_only"] = true });
        return [.. response["kvs"]?.AsArray().Select(entry => Decode(entry!["key"])) ?? []];
    }

    private Task<JsonNode> CountAsync(string start, string end, bool serializable) =>
        RangeAsync(start, end, new() { ["count_only"] = true, ["serializable"] = serializable });

    private Task<JsonNode> RangeAsync(string start, string end, JsonObject request)
    {
        request["key"] = Encode(start);
        request["range_end"] = Encode(end);
        return CallAsync("kv/range", request);
    }

    private async Task<JsonNode> CallAsync(string route, object request)
    {
        using HttpResponseMessage response = await PostAsync(route, request);
        return (await response.Content.ReadFromJsonAsync<JsonNode>(token))!;
    }

    private Task<int> ReadAllAsync(string route, object request) =>
        StreamAsync(route, request).CountAsync(token).AsTask();

    private async IAsyncEnumerable<JsonNode> StreamAsync(string route, object request)
    {
        using HttpResponseMessage response = await PostAsync(route, request);
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(token));
        while (await lines.ReadLineAsync(token) is { } line)
        {
            yield return JsonNode.Parse(line)!["result"] ?? throw new InvalidOperationException($"{route}: {line}");
        }
    }

    private async Task<HttpResponseMessage> PostAsync(string route, object request)
    {
        using var message = new HttpRequestMessage(HttpMethod.Post, route) { Content = JsonContent.Create(request) };
        HttpResponseMessage response = await _http.SendAsync(message, HttpCompletionOption.ResponseHeadersRead, token);
        if (response.IsSuccessStatusCode)
        {
            return response;
        }

        using (response)
        {
            throw new InvalidOperationException($"{route}: {await response.Content.ReadAsStringAsync(token)}");
        }
    }
}
