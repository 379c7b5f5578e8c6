using System.Collections.Concurrent;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Faults.Upgrade;

/// <summary>A recurring job that an old and a new <see cref="JobClient"/> share during an upgrade run.</summary>
internal sealed class UpgradeJob(ClusterProcesses cluster, string released, CancellationToken cancellationToken)
    : IAsyncDisposable
{
    private readonly string[] _endpoints = [.. cluster.Nodes.Select(node => $"{node.Endpoint}")];
    private readonly ConcurrentQueue<Attempt> _attempts = [];
    private readonly List<IHost> _hosts = [];

    /// <summary>The new release takes over an occurrence that the old one has failed. Then both run.</summary>
    public async Task StartAsync()
    {
        await HandOverAsync(toOld: false);
        await StartHostAsync(isOld: true, fails: false);
    }

    /// <summary>The old release takes over an occurrence that the new one has failed.</summary>
    public async Task GoBackAndCheckAsync()
    {
        await NextAttemptAsync();
        await StopHostsAsync();
        await HandOverAsync(toOld: true);
        await StopHostsAsync();
        foreach ((Attempt before, Attempt next) in _attempts.Zip(_attempts.Skip(1)))
        {
            if (!next.MayFollow(before))
            {
                throw new InvalidOperationException($"The job ran {next} after {before}.");
            }
        }

        Console.WriteLine(
            $"  the job ran {_attempts.Count} times in order, {_attempts.Count(a => a.IsOld)} in the old release");

        // The run's other checks expect only the keys of their own clients.
        using var client = new HarmonyDbClient(new EtcdClientOptions { Endpoints = _endpoints });
        byte[] prefix = "/harmony/collections/"u8.ToArray();
        await client.DeleteRangeAsync(new DeleteRangeRequest(prefix, RangeEnd.OfPrefix(prefix)), cancellationToken);
    }

    public async ValueTask DisposeAsync() => await StopHostsAsync();

    private async Task HandOverAsync(bool toOld)
    {
        await StartHostAsync(!toOld, fails: true);
        await NextAttemptAsync();
        await StopHostsAsync();
        await StartHostAsync(toOld, fails: false);
        await NextAttemptAsync();
    }

    private Task StartHostAsync(bool isOld, bool fails)
    {
        _hosts.Add(isOld ? JobClient.BuildOn(released, _endpoints, Work) : JobClient.Build(_endpoints, Work));
        return _hosts[^1].StartAsync(cancellationToken);

        void Work(DateTimeOffset due, int number)
        {
            _attempts.Enqueue(new(due, number, isOld, fails));
            if (fails)
            {
                throw new InvalidOperationException("This occurrence is left to the other release.");
            }
        }
    }

    private async Task StopHostsAsync()
    {
        await Task.WhenAll(_hosts.Select(host => host.StopAsync(CancellationToken.None)));
        _hosts.ForEach(host => host.Dispose());
        _hosts.Clear();
    }

    private Task NextAttemptAsync()
    {
        int before = _attempts.Count;
        return Poll.UntilAsync("the job runs", () => _attempts.Count > before).WaitAsync(cancellationToken);
    }

    private sealed record Attempt(DateTimeOffset Due, int Number, bool IsOld, bool Failed)
    {
        // No client crashes, and no outage outlasts a claim, so a success is never repeated.
        public bool MayFollow(Attempt before) =>
            before.Failed ? Due == before.Due && Number == before.Number + 1 : Due > before.Due && Number == 1;
    }
}
