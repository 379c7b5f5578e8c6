using HarmonyDB.Client;
using HarmonyDB.Collections;

namespace HarmonyDB.Benchmarks.Reads;

/// <summary>Reads from a dictionary, in the process of a member.</summary>
internal sealed class HarmonyReads(IHarmonyDb database, ReadConsistency consistency) : ReadLoad
{
    private readonly HarmonyDictionary<string, Customer> _customers =
        new HarmonyCollections(database).Open(new DictionaryDefinition<string, Customer>("customers"), consistency);

    protected override Task FillAsync() => Parallel.ForEachAsync(
        Customers,
        new ParallelOptions { MaxDegreeOfParallelism = 100 },
        (customer, token) => _customers.SetAsync(customer.Id, customer, null, token));

    protected override async ValueTask<Customer?> ReadAsync(string id) => (await _customers.TryGetAsync(id)).Value;
}
