// An application in one file, for app-models.sh. A node without data uses each feature that stores or sends JSON.
using System.Reflection;
using System.Text.Json;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Remote.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(3));
CancellationToken token = timeout.Token;
using IHost member = Create([]).Build();
await member.StartAsync(token);
var system = (ExtendedActorSystem)member.Services.GetRequiredService<ActorSystem>();

HostApplicationBuilder builder = Create([$"127.0.0.1:{system.Provider.DefaultAddress.Port}"]);
builder.Services.AddHarmonyWorker<Sold, Mailer>(Receipts.Mail).AddHarmonyJob<Report>("report");
using IHost web = builder.Build();
await web.StartAsync(token);

web.Services.GetRequiredService<ActorSystem>().ActorOf<Till>().Tell(new Sold("apple"));
Sold mailed = await Mailer.Mailed.Task.WaitAsync(token);

var definition = new DictionaryDefinition<int, Sold>("sales", ValueCodec.Json<Sold>(JsonSerializerOptions.Web));
HarmonyDictionary<int, Sold> sales = web.Services.GetRequiredService<HarmonyCollections>().Open(definition);
await sales.SetAsync(1, mailed, cancellationToken: token);
(_, Sold? stored) = await sales.TryGetAsync(1, token);

HarmonyJobs jobs = web.Services.GetRequiredService<HarmonyJobs>();
await jobs.WaitAsync("report", token);
await jobs.RunNowAsync("report", token);
JobOutcome? outcome = (await jobs.WaitAsync("report", token)).LastRun?.Outcome;

int members = (await web.Services.GetRequiredService<IHarmonyDb>().StatusAsync(token)).Members.Count;
string extensions = string.Join(" and ", new[] { typeof(IHost), typeof(ILogger), typeof(IHealthCheck) }
    .Select(type => type.Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!)
    .Select(version => version.InformationalVersion.Split('+')[0])
    .Distinct());
Console.WriteLine($"{stored?.Item}, {outcome}, {members} member, Microsoft.Extensions {extensions}");
await web.StopAsync();
await member.StopAsync();

HostApplicationBuilder Create(string[] members)
{
    HostApplicationBuilder host = Host.CreateApplicationBuilder(args);
    host.Logging.SetMinimumLevel(LogLevel.Warning);
    host.Services.AddAkka("shop", akka => akka
        .WithRemoting("127.0.0.1", 0)
        .WithHarmonyDb(host.Configuration, db => db.Members = members)
        .WithHarmonyPersistence()
        .WithHarmonyCollections()
        .WithHarmonyProjection<Receipts>());
    return host;
}

internal sealed record Sold(string Item);

internal sealed class Till : ReceivePersistentActor
{
    public Till() => Command<Sold>(sold => Persist(sold, _ => { }));

    public override string PersistenceId => "till";
}

internal sealed class Receipts() : ReadModelProjection("receipts")
{
    public static readonly QueueDefinition<Sold> Mail = new("mail");

    public override async ValueTask HandleAsync(
        EventEnvelope envelope, ICollectionScope model, CancellationToken token) =>
        await model.Open(Mail).EnqueueAsync((Sold)envelope.Event, cancellationToken: token);
}

internal sealed class Mailer : IQueueHandler<Sold>
{
    public static TaskCompletionSource<Sold> Mailed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task HandleAsync(Delivery<Sold> delivery, CancellationToken cancellationToken) =>
        Task.FromResult(Mailed.TrySetResult(delivery.Item));
}

internal sealed class Report : IRecurringJob
{
    public Task RunAsync(JobRun run, CancellationToken cancellationToken) => Task.CompletedTask;
}
