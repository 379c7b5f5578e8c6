using Akka.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Compatibility;

/// <summary>A host with read leases and a deadline for its stop.</summary>
internal sealed class ReadLeaseRows() : RowSet("0.7.0")
{
    public override IEnumerable<Row> Rows() => [new("read-leases/own-writes", ReadOwnWritesAsync)];

    private static async Task<object?> ReadOwnWritesAsync()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAkka("leases", akka => akka.WithHarmonyDb(db =>
        {
            (db.Temporary, db.Hocon) = (true, "limits.request-timeout = 30s");
            (db.LeaseReads, db.StopDeadline) = (LeaseReadMode.Everywhere, TimeSpan.FromSeconds(20));
        }));
        using IHost host = builder.Build();
        await host.StartAsync();
        var database = host.Services.GetRequiredService<IHarmonyDb>();
        List<string> seen = [];
        foreach (string value in (string[])["first", "second"])
        {
            await database.PutAsync(Bytes("key"), Bytes(value));
            seen.Add(Text((await database.RangeAsync(new RangeRequest(Bytes("key")))).KeyValues.Single().Value));
        }

        await host.StopAsync();
        return seen;
    }
}
