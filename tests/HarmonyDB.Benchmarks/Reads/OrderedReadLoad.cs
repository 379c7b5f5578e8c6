namespace HarmonyDB.Benchmarks.Reads;

/// <summary>Callers that also read pages at random keys, or all values, and check each of them.</summary>
internal abstract class OrderedReadLoad : ReadLoad
{
    protected const int PageEntries = 100;

    /// <inheritdoc/>
    public override async Task<double[]> RunAsync(string line) => line.Split(' ') switch
    {
        ["page", .. var rest] => [await RateAsync(rest, ReadPageAsync)],
        ["scan", .. var rest] => [await RateAsync(rest, _ => CheckAsync(0, Customers.Count, ScanAsync))],
        _ => await base.RunAsync(line),
    };

    /// <summary>Passes on the keys and values of a page, in order.</summary>
    protected abstract Task ReadPageAsync(string from, Action<string, Customer> take);

    /// <summary>Passes on all keys and values, in order.</summary>
    protected abstract Task ScanAsync(Action<string, Customer> take);

    private ValueTask ReadPageAsync(Random random)
    {
        int first = random.Next(Customers.Count - PageEntries);
        return CheckAsync(first, PageEntries, take => ReadPageAsync(Customers[first].Id, take));
    }

    private async ValueTask CheckAsync(int first, int count, Func<Action<string, Customer>, Task> read)
    {
        IReadOnlyList<Customer> customers = Customers;
        int next = first;
        await read((id, found) =>
        {
            Customer expected = customers[next++];
            if (id != expected.Id || found.Visits != expected.Visits)
            {
                throw new InvalidOperationException($"{this} returned a wrong entry in place of {expected.Id}.");
            }
        });
        if (next != first + count)
        {
            throw new InvalidOperationException($"{this} returned {next - first} of {count} entries.");
        }
    }
}
