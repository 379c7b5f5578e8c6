// For packages.sh: three members and a connected application use the main features, and then TestKit does.
// It writes the name and version of each loaded assembly to the file of its argument.
using System.Net;
using System.Reflection;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Query;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using HarmonyDB.Samples;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(3));
CancellationToken token = timeout.Token;
using var nodes = new SampleNodes();
using var spare = new SampleNodes();
string url = $"https://127.0.0.1:{spare.Ports.Except(nodes.Ports).First()}";
string files = Directory.CreateDirectory(spare.DirectoryOf(0)).FullName;
WriteSecrets();

IHost[] members = [.. nodes.Ports.Select(CreateMember)];
await Task.WhenAll(members.Select(member => member.StartAsync(token)));
Check("an event on a member", 1, await SellAsync(members[1]));
var status = await members[2].Services.GetRequiredService<IHarmonyDb>().StatusAsync(token);
Check("members", 3, status.Members.Count);

using (var anonymous = new EtcdClient(EtcdClientOptions.Parse($"{url};CaFile={files}/cert.pem")))
{
    await anonymous.UserAddAsync(new() { Name = "root", Password = "sesame" }, token);
    await anonymous.UserGrantRoleAsync(new() { User = "root", Role = "root" }, token);
    await anonymous.AuthEnableAsync(new(), token);
    Task login = anonymous.AuthenticateAsync(new() { Name = "root", Password = "wrong" }, token);
    await login.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    var refusal = login.Exception?.InnerException as EtcdException;
    Check("a wrong password", GrpcStatusCode.InvalidArgument, refusal?.StatusCode);
}

string connection = $"{url};CaFile={files}/cert.pem;Username=root;Password=sesame";
using (var etcd = new EtcdClient(EtcdClientOptions.Parse(connection)))
{
    ByteString key = ByteString.CopyFromUtf8("/fruit");
    await etcd.PutAsync(new() { Key = key, Value = ByteString.CopyFromUtf8("pear") }, token);
    RangeResponse range = await etcd.RangeAsync(new() { Key = key }, token);
    Check("the etcd API with TLS and a login", "pear", range.Kvs.Single().Value.ToStringUtf8());
}

HostApplicationBuilder builder = SampleNodes.CreateBuilder();
builder.Services.AddHarmonyJob<Report>("report", new CronSchedule("* * * * * *", "UTC"));
builder.Services.AddAkka("web", akka => WithFeatures(akka, db => db.RequireConnectionString(connection)));
using (IHost web = builder.Build())
{
    await web.StartAsync(token);
    Check("a recovery and an event through a connection string", 2, await SellAsync(web));

    var projections = web.Services.GetRequiredService<HarmonyProjections>();
    await projections.WaitAsync("sales", token);
    (_, int sold) = await projections.ReadModel("sales").Open(Sales.ByItem).TryGetAsync("apple", token);
    Check("a projection", 2, sold);

    var prices = new DictionaryDefinition<string, int>("prices");
    await CollectionsOf(web).Open(prices).SetAsync("apple", 30, cancellationToken: token);
    (_, int price) = await CollectionsOf(members[2]).Open(prices).TryGetAsync("apple", token);
    Check("a collection", 30, price);

    JobRun run = await Report.First.Task.WaitAsync(token);
    Check("a cron job is due at a full second", 0, run.Due.Ticks % TimeSpan.TicksPerSecond);
    await web.StopAsync();
}

await Task.WhenAll(members.Select(member => member.StopAsync()));
Array.ForEach(members, member => member.Dispose());

await using (TestCluster cluster = await TestCluster.StartAsync(new() { StableLeader = true }))
{
    byte[] key = "/fruit"u8.ToArray();
    await cluster["n1"].Database.PutAsync(key, "plum"u8.ToArray(), cancellationToken: token);
    Check("TestKit", true, await cluster["n2"].Database.ReadAsync(
        key, 0, static (entry, _) => entry.Value.SequenceEqual("plum"u8)));
}

File.WriteAllLines(args[0], AppDomain.CurrentDomain.GetAssemblies().Select(assembly =>
{
    string? version = assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion;
    return $"{assembly.GetName().Name} {version?.Split('+')[0]}";
}));

static void Check<T>(string what, T expected, T actual)
{
    if (!EqualityComparer<T>.Default.Equals(expected, actual))
    {
        throw new InvalidOperationException($"{what}: expected {expected}, but got {actual}");
    }

    Console.WriteLine($"{what}: passed");
}

static HarmonyCollections CollectionsOf(IHost host) => host.Services.GetRequiredService<HarmonyCollections>();

static AkkaConfigurationBuilder WithFeatures(AkkaConfigurationBuilder akka, Action<HarmonyDbOptions> configure) =>
    SampleNodes.Tune(akka)
        .AddHocon("harmony.limits.request-timeout = 60s", HoconAddMode.Prepend)
        .WithHarmonyDb(configure)
        .WithHarmonyPersistence()
        .WithHarmonyCollections()
        .WithHarmonyProjection<Sales>();

string Quoted(string name) => $"\"{Path.Combine(files, name).Replace('\\', '/')}\"";

IHost CreateMember(int port)
{
    string hocon = $$"""
        akka.actor.provider = cluster
        akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = {{port}} }
        akka.cluster { roles = [harmony], seed-nodes = ["akka.tcp://shop@127.0.0.1:{{nodes.Ports[0]}}"] }
        harmony.server {
          tls { cert-file = {{Quoted("cert.pem")}}, key-file = {{Quoted("key.pem")}} }
          auth { token = jwt, bcrypt-cost = 4, jwt { sign-method = HS256, private-key-file = {{Quoted("jwt")}} } }
        }
        """;
    HostApplicationBuilder host = SampleNodes.CreateBuilder();
    host.Services.AddHarmonyDb().AddAkka("shop", akka =>
    {
        WithFeatures(akka.AddHocon(hocon, HoconAddMode.Prepend), db => db.DataDirectory = nodes.DirectoryOf(port));
        if (port == nodes.Ports[0])
        {
            akka.WithEtcdApi(url);
        }
    });
    return host.Build();
}

// Returns the number of the till's events. Its actor recovers anew for each call.
async Task<long> SellAsync(IHost host)
{
    await host.Services.GetRequiredService<IHarmonyDb>().GetAsync("/ready"u8.ToArray(), cancellationToken: token);
    return await host.Services.GetRequiredService<ActorSystem>().ActorOf<Till>().Ask<long>(new Sold("apple"), token);
}

void WriteSecrets()
{
    using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    var request = new CertificateRequest("CN=shop", key, HashAlgorithmName.SHA256);
    var names = new SubjectAlternativeNameBuilder();
    names.AddIpAddress(IPAddress.Loopback);
    request.CertificateExtensions.Add(names.Build());
    DateTimeOffset now = DateTimeOffset.UtcNow;
    using X509Certificate2 certificate = request.CreateSelfSigned(now.AddDays(-1), now.AddYears(1));
    File.WriteAllText($"{files}/cert.pem", certificate.ExportCertificatePem());
    File.WriteAllText($"{files}/key.pem", key.ExportPkcs8PrivateKeyPem());
    File.WriteAllText($"{files}/jwt", RandomNumberGenerator.GetHexString(64));
}

internal sealed record Sold(string Item);

internal sealed class Till : ReceivePersistentActor
{
    private long _sales;

    public Till()
    {
        Recover<Sold>(_ => _sales++);
        Command<Sold>(sold => Persist(sold, _ =>
        {
            Sender.Tell(++_sales);
            Context.Stop(Self);
        }));
    }

    public override string PersistenceId => "till";
}

internal sealed class Sales() : ReadModelProjection("sales")
{
    public static readonly DictionaryDefinition<string, int> ByItem = new("by-item");

    public override async ValueTask HandleAsync(EventEnvelope envelope, ICollectionScope model, CancellationToken token)
    {
        string item = ((Sold)envelope.Event).Item;
        (_, int count) = await model.Open(ByItem).TryGetAsync(item, token);
        await model.Open(ByItem).SetAsync(item, count + 1, cancellationToken: token);
    }
}

internal sealed class Report : IRecurringJob
{
    public static TaskCompletionSource<JobRun> First { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task RunAsync(JobRun run, CancellationToken cancellationToken) => Task.FromResult(First.TrySetResult(run));
}
