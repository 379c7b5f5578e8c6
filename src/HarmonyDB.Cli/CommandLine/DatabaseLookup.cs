using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;

namespace HarmonyDB.Cli.CommandLine;

/// <summary>Asks nodes which databases they have, and at which ports.</summary>
/// <param name="endpoints">The nodes, each at the port of any of its databases.</param>
/// <param name="connect">Connects without a login, which belongs to another database.</param>
internal sealed class DatabaseLookup(IReadOnlyList<Uri> endpoints, Func<Uri, EtcdClient> connect)
{
    public static string Label(string name) => name is "" ? "(unnamed)" : ByteText.ForLine(name);

    /// <summary>The databases of the nodes that respond. It fails only if none does.</summary>
    public async Task<ListedDatabase[]> ListAsync(Action<Uri> silent, CancellationToken token)
    {
        Task<ListedDatabase[]>[] calls = [.. endpoints.Select(endpoint => AskAsync(endpoint, token))];
        await ((Task)Task.WhenAll(calls)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!calls.Any(call => call.IsCompletedSuccessfully))
        {
            return await calls[0];
        }

        Array.ForEach([.. endpoints.Where((_, i) => !calls[i].IsCompletedSuccessfully)], silent);
        return [.. calls.Where(call => call.IsCompletedSuccessfully).SelectMany(call => call.Result)];
    }

    /// <summary>The endpoints of a database.</summary>
    /// <exception cref="CommandException">There are none.</exception>
    public static Uri[] Select(ListedDatabase[] all, string name)
    {
        ListedDatabase[] named = Array.FindAll(all, database => database.Name == name);
        if (named is [])
        {
            string known = string.Join(", ", all.Select(database => Label(database.Name)).Distinct());
            throw new CommandException(
                ExitCode.NotFound, $"there is no database {Label(name)}, only {known}", "harmony databases");
        }

        // A password must not follow a hint from TLS to clear text.
        if (Array.Find(named, database => database is { Node.Scheme: "https", Url.Scheme: "http" }) is { } clear)
        {
            throw new CommandException(
                ExitCode.Usage, $"the port of {Label(name)} has no TLS", $"--endpoints {clear.Url}");
        }

        Uri[] urls = [.. named.Select(database => database.Url).OfType<Uri>().Distinct()];
        return urls is not [] ? urls : throw new CommandException(
            ExitCode.NotFound,
            $"the database {Label(name)} has no client port there",
            "another node, or WithEtcdApi(URL, database: NAME) in the application");
    }

    // A loopback or wildcard address means the node itself, which the user may know by another name.
    private static Uri? UrlOf(NodeDatabase database, Uri node)
    {
        if (database.IsCurrent)
        {
            return node;
        }

        if (!Uri.TryCreate(database.Urls.FirstOrDefault(), UriKind.Absolute, out Uri? url))
        {
            return null;
        }

        if (url.Host is "0.0.0.0" or "[::]" or "127.0.0.1" or "[::1]" or "localhost")
        {
            return new UriBuilder(url) { Host = node.Host }.Uri;
        }

        return url;
    }

    private async Task<ListedDatabase[]> AskAsync(Uri node, CancellationToken token)
    {
        using EtcdClient client = connect(node);
        try
        {
            DatabasesResponse response = await client.CallAsync(
                EtcdMethods.NodeDatabases, new DatabasesRequest(), DatabasesResponse.Parser, isWrite: false,
                needsLeader: false, token);
            return [.. response.Databases.Select(d => new ListedDatabase(node, d.Name, UrlOf(d, node), d.HoldsData))];
        }
        catch (EtcdException e) when (e.IsUnknownMethod)
        {
            throw new CommandException(
                ExitCode.Failed,
                $"{node.Authority} does not list its databases: it runs etcd, or HarmonyDB before 0.10.0",
                "--endpoints with the port of the database",
                e);
        }
    }
}

/// <summary>A database of a node, with no URL if that node does not serve it.</summary>
internal sealed record ListedDatabase(Uri Node, string Name, Uri? Url, bool HoldsData);
