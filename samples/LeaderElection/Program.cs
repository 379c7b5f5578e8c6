using HarmonyDB.Samples;
using HarmonyDB.Samples.LeaderElection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

// In your application each of these is a process.
using var nodes = new SampleNodes();
var hosts = new List<IHost>();
foreach (var name in SampleNodes.Names)
{
    var builder = Host.CreateApplicationBuilder();
    builder.Logging.SetMinimumLevel(LogLevel.Warning);
    builder.Services.AddHarmonyDb(options => options.Configuration = nodes.Configuration(name));
    builder.Services.AddHealthChecks().AddHarmonyDb();
    builder.Services.AddSingleton<Worker>();
    builder.Services.AddHostedService(services => services.GetRequiredService<Worker>());
    hosts.Add(builder.Build());
}

await Task.WhenAll(hosts.Select(h => h.StartAsync()));

// Whoever is elected is stopped, and the next one elected: its token is larger, and the former one writes nothing any more.
var tokens = new List<long>();
var isFenced = true;
Leadership? former = null;
for (var round = 0; round < 2; round++)
{
    var elections = hosts.ToDictionary(h => h.Services.GetRequiredService<Worker>().Elected);
    var elected = await Task.WhenAny(elections.Keys).WaitAsync(TimeSpan.FromSeconds(60));
    var leadership = await elected;
    tokens.Add(leadership.Token);
    var leader = elections[elected];
    if (former is not null)
    {
        var late = new Leadership(leader.Services.GetRequiredService<HarmonyDB.Client.IHarmonyDb>(), "/election/worker"u8.ToArray(), 0, default, 0, former.Token);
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

return isFenced && tokens[1] > tokens[0] ? 0 : 1;
