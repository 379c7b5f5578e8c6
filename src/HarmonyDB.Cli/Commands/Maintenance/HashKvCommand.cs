using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Commands.Keys;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Cli.Commands.Maintenance;

/// <summary><c>harmony hashkv</c>: hashes the keyspace of several nodes at one revision, and compares them.</summary>
internal sealed class HashKvCommand(CommandHost host, GlobalOptions globals) : ICommand
{
    private readonly NodeSelection _nodes = new(host, globals);
    private readonly Option<long> _revision =
        ReadOptions.RevisionOption("Hash this revision. Default: the latest that all the nodes have.");

    /// <inheritdoc/>
    public string[] Examples => ["harmony hashkv --cluster", "harmony hashkv --rev 1200"];

    /// <inheritdoc/>
    public string Notes => "The exit code is 1 if nodes with the same compaction revision have different hashes.";

    /// <inheritdoc/>
    public Command Describe() => new("hashkv", "Hash the keys of each node, and compare the hashes.")
    {
        _revision, _nodes.Cluster,
    };

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        using EtcdClient client = globals.ConnectEtcd(arguments);
        IReadOnlyList<Uri> nodes = await _nodes.ListAsync(client, arguments, cancellationToken);
        var statuses = await _nodes.VisitAsync(nodes, node => client.StatusAsync(node, cancellationToken));
        long revision = arguments.GetValue(_revision) is > 0 and long given
            ? given
            : statuses.Select(status => status.Result.Header.Revision).DefaultIfEmpty().Min();
        var hashes = await _nodes.VisitAsync(statuses.Select(status => status.Node), node => ProgressDisplay.SpinAsync(
            host.Terminal,
            $"hashing {node.Authority}",
            () => client.HashKVAsync(node, new() { Revision = revision }, cancellationToken)));
        if (globals.Format(arguments) == OutputFormat.Json)
        {
            host.Terminal.WriteLine(JsonReport.Write(json => JsonReport.Objects(json, "endpoints", hashes, hash =>
            {
                json.WriteString("endpoint", hash.Node.GetLeftPart(UriPartial.Authority));
                json.WriteNumber("hash", hash.Result.Hash);
                JsonReport.Number(json, "hash_revision", revision);
                JsonReport.Number(json, "compact_revision", hash.Result.CompactRevision);
            })));
        }
        else if (hashes.Count > 0)
        {
            host.Terminal.WriteTable(
                ["endpoint", ">hash", ">revision", ">compacted"],
                hashes.Select(hash => (string[])
                    [hash.Node.Authority, $"{hash.Result.Hash}", $"{revision}",
                        $"{Math.Max(0, hash.Result.CompactRevision)}"]));
        }

        var byCompaction = hashes.ToLookup(hash => hash.Result.CompactRevision, hash => hash.Result.Hash);
        if (byCompaction.Any(group => group.Distinct().Count() > 1))
        {
            _nodes.Fail(ExitCode.Failed, $"the nodes have different data at revision {revision}");
        }
        else if (byCompaction.Count > 1)
        {
            host.Terminal.WriteRemark(
                "warning: a compaction is in progress, so the hashes differ; run the command again");
        }

        return _nodes.ExitCode;
    }
}
