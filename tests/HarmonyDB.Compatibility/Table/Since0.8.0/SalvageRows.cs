using Akka.Hosting;
using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Compatibility;

/// <summary>Salvaging a data directory into a new one.</summary>
internal sealed class SalvageRows() : RowSet("0.8.0")
{
    public override IEnumerable<Row> Rows() => [new("salvage/sound-directory", SalvageAsync)];

    private static async Task<object?> SalvageAsync()
    {
        string root = Directory.CreateTempSubdirectory("harmony-salvage-").FullName;
        try
        {
            (string source, string target) = (Path.Combine(root, "source"), Path.Combine(root, "target"));
            await PutAsync(source);
            SalvagedMember salvaged = DataDirectoryRecovery.Salvage(source, target);
            return (salvaged.Losses.Select(loss => $"{loss.Kind}"), salvaged.Member.Content.Keys,
                File.Exists(salvaged.ReportPath), await PutAsync(target), await PutAsync(source));
        }
        finally
        {
            Directory.Delete(root, recursive: true);
        }
    }

    // Returns how often the key has been written.
    private static async Task<long> PutAsync(string directory)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAkka("salvage", akka => akka.WithHarmonyDb(db =>
            (db.DataDirectory, db.Hocon) = (directory, "log.segment-bytes = 4MiB, limits.request-timeout = 30s")));
        using IHost host = builder.Build();
        await host.StartAsync();
        var database = host.Services.GetRequiredService<IHarmonyDb>();
        await database.PutAsync(Bytes("key"), Bytes("value"));
        KeyValue stored = (await database.GetAsync(Bytes("key")))!;
        await host.StopAsync();
        return stored.Version;
    }
}
