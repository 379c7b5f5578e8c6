// Stores what is new in 0.10.0, in a directory that the writer of 0.8.0 has left. Its arguments are the program
// harmony, the data directory, and "archive" or "kill". It also writes bank.jsonl.
using System.Diagnostics;
using Akka.Actor;
using Akka.Hosting;
using HarmonyDB.Archive;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Fixtures;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using static HarmonyDB.Fixtures.ReleasedBank;

const string Url = "http://127.0.0.1:24073";
bool archives = args[2] == "archive";
HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
builder.Services.AddAkka("shop", akka =>
{
    akka.WithSite(args[1]).WithBank().WithEtcdApi(Url);
    return archives ? akka.WithHarmonyArchive(archive => archive.Under(Environment.CurrentDirectory)) : akka;
});
using IHost host = builder.Build();
await host.StartAsync();
var system = host.Services.GetRequiredService<ActorSystem>();
var database = host.Services.GetRequiredService<IHarmonyDb>();
var collections = host.Services.GetRequiredService<HarmonyCollections>();
var events = new HarmonyEvents(system, JournalId);
var repairs = new JournalRepairs(database, Bank);

// A mark waits for the timeline's base, so a restore has to replay all that follows.
if (archives)
{
    await database.MarkArchiveAsync("before-bank");
}

// Positions 1 to 100. The adoption stops after its first step.
await SendAsync("adopting", [.. Enumerable.Range(1, AdoptingEvents).Select(number => $"{number}")]);
await AdoptUntilAsync("adopting", rule => rule.Position > 0);

// Positions 101 to 103.
await SendAsync("finishing", "one", "two");
await SendAsync("forgotten", "one");
await events.AdoptAsync("forgotten");
await events.DropAsync("forgotten", forget: true);

// Positions 104 and 105.
await SendAsync("dropped", "seen");
await events.AdoptAsync("dropped");
await events.DropAsync("dropped");
await SendAsync("dropped", "unseen");

// Positions 106 to 108: an event that is replayed, one of an actor, and one of a transaction.
await SendAsync("active", "replayed");
await events.AdoptAsync("active");
await SendAsync("active", "persisted");
await collections.TransactAsync(async scope => await events.In(scope).AppendAsync("active", "appended"));

// Positions 109 to 112.
await TransferAsync(collections, events, "ada", "bob", 30);
await TransferAsync(collections, events, "bob", "ada", 5);

// Positions 113 to 115. Two projections have passed the repair, and one is paused before it.
var projections = new HarmonyProjections(system);
string[] statements = ["marked", "dismissed", "behind"];
await SendAsync("loan", "granted");
Array.ForEach(statements, name => projections.Start(new Statement(name)));
await Task.WhenAll(statements.Select(name => projections.WaitAsync(name)));
await projections.SetPausedAsync("behind", true);
await SendAsync("loan", "twice", "repaid");
await Task.WhenAll(projections.WaitAsync("marked"), projections.WaitAsync("dismissed"));
Harmony($"journal skip loan 2 --reason duplicate --yes --journal {Bank}");
Harmony("projections dismiss dismissed");

Harmony($"journal skip active 2 --reason test --ignore-rules --yes --journal {Bank}");

// Each of two rewrites adds its name as a tag. One of them is forgotten.
foreach (string name in (string[])["kept", "forgotten"])
{
    await repairs.RewriteAsync(name, "transfer", old => new(old.Data) { Tags = [.. old.Tags, name] }, new(name));
}

Harmony($"journal forget-rewrite forgotten --yes --journal {Bank}");

// The snapshot at 1 remains, and the stream counts the loss of its newest one.
await SendAsync("savings", "opened", "snapshot", "paid in", "snapshot");
Harmony($"journal delete-snapshots savings --after 1 --yes --journal {Bank}");

await AdoptUntilAsync("finishing", rule => rule.State == JournalRuleState.Finishing);

File.Delete("bank.jsonl");
Harmony($"journal export -o bank.jsonl --journal {Bank}");

if (!archives)
{
    Process.GetCurrentProcess().Kill();
}

await host.StopAsync();

async Task SendAsync(string id, params string[] texts)
{
    IActorRef customer = system.ActorOf(Props.Create<Customer>(id));
    foreach (string text in texts)
    {
        await customer.Ask<long>(text, TimeSpan.FromSeconds(30));
    }

    await customer.GracefulStop(TimeSpan.FromSeconds(30));
}

// Each call takes one step.
async Task AdoptUntilAsync(string name, Func<JournalRuleStatus, bool> isReached)
{
    while (!(await events.ListRulesAsync()).Any(rule => rule.Name == name && isReached(rule)))
    {
        using var interrupt = new CancellationTokenSource();
        try
        {
            await events.AdoptAsync(name, replay: true, new Interruption(interrupt), interrupt.Token);
            throw new InvalidOperationException($"The adoption of {name} was not interrupted.");
        }
        catch (OperationCanceledException)
        {
            // The step has committed.
        }
    }
}

void Harmony(string command)
{
    using Process process = Process.Start(args[0], $"{command} --endpoints {Url} --user root:{ReleasedDepot.Password}");
    process.WaitForExit();
    if (process.ExitCode != 0)
    {
        throw new InvalidOperationException($"'harmony {command}' ended with exit code {process.ExitCode}.");
    }
}

internal sealed class Interruption(CancellationTokenSource source) : IProgress<RuleAdoptionProgress>
{
    public void Report(RuleAdoptionProgress value) => source.Cancel();
}
