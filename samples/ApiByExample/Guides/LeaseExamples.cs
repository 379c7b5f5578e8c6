using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Coordination;
using HarmonyDB.Hosting;

namespace Guides;

/// <summary>Examples of docs/guide/akka-lease.md.</summary>
internal static class LeaseExamples
{
    public static void SetUp(AkkaConfigurationBuilder akka)
    {
        var lease = new HarmonyLeaseOption();

        akka.WithHarmonyDb()
            .WithHarmonyLease(lease)
            .WithSingleton<Billing>("billing", Props.Create<Billing>(), new() { LeaseImplementation = lease });
    }

    public sealed class Billing : ReceiveActor
    {
        public static async Task WriteAsync(IHarmonyDb db, byte[] key, byte[] value)
        {
            // Inside a singleton. A shard's lease is named "SYSTEM-shard-TYPE-ID".
            FencingToken? token =
                HarmonyLease.TokenOf(Context.System, $"{Context.System.Name}-singleton-{Context.Parent.Path}");
            if (token is not null)
            {
                TxnResult result = await db.TxnAsync(
                    new() { Compares = [token.ToCompare()], Success = [new PutRequest(key, value)] });
            }
        }
    }
}
