using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Persistence;

namespace Guides;

/// <summary>Examples of docs/operate/bad-events.md.</summary>
internal static class RepairExamples
{
    public static async Task<RepairResult> RepairAsync(ActorSystem system)
    {
        JournalRepairs repairs = HarmonyPersistence.Get(system).Repairs();
        if (await repairs.ReadAsync("order-17", 42) is { } seen)
        {
            RepairResult skipped = await repairs.SkipAsync(seen, new RepairOptions("written by a faulty build"));
            Console.WriteLine(skipped.Outcome);
        }

        RepairResult renamed = await repairs.RewritePayloadsAsync(
            "rename-paid",
            manifest: "Paid",
            tag: null,
            payload => payload with { SerializerManifest = "OrderPaid" },
            new RepairOptions("the type was renamed") { KeepsMeaning = true });
        return renamed;
    }
}
