using System.Reflection;
using System.Runtime.Loader;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using HarmonyDB.Server.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Faults.Upgrade;

/// <summary>An application that runs a job every second through gRPC. It may use only released API.</summary>
internal sealed class JobClient(Action<DateTimeOffset, int> work) : IRecurringJob
{
    /// <summary>Builds its host on this build's libraries.</summary>
    /// <param name="endpoints">The servers.</param>
    /// <param name="work">Takes the due time and the number of each attempt.</param>
    public static IHost Build(string[] endpoints, Action<DateTimeOffset, int> work)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services
            .AddSingleton(_ => new HarmonyDbClient(new EtcdClientOptions { Endpoints = endpoints }))
            .AddSingleton(services => new HarmonyCollections(services.GetRequiredService<HarmonyDbClient>()))
            .AddSingleton(new JobClient(work))
            .AddHarmonyJob<JobClient>("tick", "* * * * * *");
        return builder.Build();
    }

    /// <summary>The same on the libraries in a release's directory.</summary>
    public static IHost BuildOn(string released, string[] endpoints, Action<DateTimeOffset, int> work)
    {
        Assembly copy = new ReleaseContext(released).LoadFromAssemblyPath(typeof(JobClient).Assembly.Location);
        MethodInfo build = copy.GetType(typeof(JobClient).FullName!, throwOnError: true)!.GetMethod(nameof(Build))!;
        return (IHost)build.Invoke(null, [endpoints, work])!;
    }

    public Task RunAsync(JobRun run, CancellationToken cancellationToken)
    {
        work(run.Due, run.Attempt);
        return Task.CompletedTask;
    }

    private sealed class ReleaseContext(string directory) : AssemblyLoadContext
    {
        protected override Assembly? Load(AssemblyName assemblyName) =>
            assemblyName.Name!.StartsWith("HarmonyDB", StringComparison.Ordinal)
                ? LoadFromAssemblyPath(Path.Combine(directory, $"{assemblyName.Name}.dll"))
                : null;
    }
}
