using Akka.Remote.Hosting;
using HarmonyDB.Hosting;
using HarmonyDB.Samples;
using HarmonyDB.Samples.LeaderElection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

// In your application each of these is a process.
using var nodes = new SampleNodes();
var hosts = new List<IHost>();
foreach (var port in nodes.Ports)
{
    var builder = SampleNodes.CreateBuilder();
    builder.Services.AddHarmonyDb();
    builder.Services.AddAkka("workers", akka => SampleNodes.Tune(akka)
        .WithRemoting("127.0.0.1", port)
        .WithHarmonyDb(db =>
        {
            db.DataDirectory = nodes.DirectoryOf(port);
            db.Members = [.. nodes.Ports.Select(member => $"127.0.0.1:{member}")];
        }));

    // Added after Akka.NET, so that it stops before the database does.
    builder.Services.AddSingleton<Worker>();
    builder.Services.AddHostedService(services => services.GetRequiredService<Worker>());
    hosts.Add(builder.Build());
}

await Task.WhenAll(hosts.Select(h => h.StartAsync()));

// Each elected candidate is stopped and the next is elected. Its token is larger, and the former leader can no longer
// write.
var isFenced = true;
Leadership? former = null;
for (var round = 0; round < 2; round++)
{
    var (leader, leadership) = await NextLeaderAsync(former).WaitAsync(TimeSpan.FromSeconds(60));
    if (former is not null)
    {
        var late = new Leadership(
            leader.Services.GetRequiredService<HarmonyDB.Client.IHarmonyDb>(), "/election/worker"u8.ToArray(), 0,
            default, 0, former.Token);
        isFenced = !await late.PutAsync("/work/result"u8.ToArray(), "late"u8.ToArray(), CancellationToken.None);
        Console.WriteLine($"a write with the token {former.Token} is {(isFenced ? "refused" : "ACCEPTED")}");
    }

    former = leadership;
    if (round == 0)
    {
        await leader.StopAsync();
        hosts.Remove(leader);
        leader.Dispose();
    }
}

foreach (var host in hosts)
{
    await host.StopAsync();
    host.Dispose();
}

return isFenced ? 0 : 1;

async Task<(IHost, Leadership)> NextLeaderAsync(Leadership? after)
{
    while (true)
    {
        foreach (var host in hosts)
        {
            if (host.Services.GetRequiredService<Worker>().Latest is { } latest && latest.Token > (after?.Token ?? 0))
            {
                return (host, latest);
            }
        }

        await Task.Delay(50);
    }
}
