using Akka.Actor;
using Akka.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Hosting;
using HarmonyDB.Samples.ApiByExample;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

string directory = Directory.CreateTempSubdirectory("harmony-examples-").FullName;
try
{
    HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
    builder.Services.AddHarmonyDb();
    builder.Services.AddAkka("examples", akka => akka
        .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory())
        .WithHarmonyDb(db => db.DataDirectory = Path.Combine(directory, "data"))
        .WithEtcdApi("http://127.0.0.1:5300"));
    using IHost host = builder.Build();
    await host.StartAsync();
    IHarmonyDb db = host.Services.GetRequiredService<IHarmonyDb>();

    await Examples.KeysAsync(db);
    await Examples.RangesAsync(db);
    await Examples.ReadsAsync(db);
    await Examples.TransactionsAsync(db);
    await Examples.WatchesAsync(db);
    await Examples.LeasesAsync(db);
    await Examples.FailuresAsync(db);
    await Examples.MessagesAsync(db, host.Services.GetRequiredService<ActorSystem>());
    await Examples.ClientAsync();
    await Examples.StatusAsync(db);
    await Examples.BackupsAsync(db, directory);

    // The README's two lines.
    await db.PutAsync("/greeting"u8.ToArray(), "hello"u8.ToArray());
    KeyValue? read = await db.GetAsync("/greeting"u8.ToArray());
    await host.StopAsync();
    return read is null ? 1 : 0;
}
finally
{
    Directory.Delete(directory, recursive: true);
}
