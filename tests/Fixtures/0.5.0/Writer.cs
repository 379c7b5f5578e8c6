// Stores the jobs. Then make.sh continues the database with the writer of 0.4.0.
using Akka.Hosting;
using HarmonyDB.Fixtures;
using HarmonyDB.Hosting;

HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
builder.Services.AddAkka("shop", akka => akka.WithSite("data"));
builder.Services.AddJobs(run =>
{
    File.WriteAllText($"due-{run.Name}", $"{run.Due:O}");
    if (run.Name == "failed")
    {
        throw new IOException("The printer is offline.");
    }

    Thread.Sleep(TimeSpan.FromSeconds(8));
    System.Diagnostics.Process.GetCurrentProcess().Kill();
});
await builder.Build().RunAsync();
