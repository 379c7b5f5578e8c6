using System.Text;
using HarmonyDB.Client;
using HarmonyDB.Testing;

namespace HarmonyDB.Tests.Archive;

/// <summary>The states that a database went through, across takeovers. Each is known by its number of keys.</summary>
internal sealed class ArchiveModel
{
    // A restore may lack the writes of the second before its time. The rest allows for a busy machine.
    private static readonly TimeSpan MaxLack = TimeSpan.FromSeconds(4);

    private readonly List<State> _states = [];
    private int _clusters;

    public IReadOnlyList<State> States => _states;

    private static DateTimeOffset Now => TimeProvider.System.GetUtcNow();

    /// <summary>Records the first state of a cluster.</summary>
    public void Begin(ulong clusterId, long keys, ulong index)
    {
        _clusters++;
        _states.Add(new State(clusterId, keys, (Now, Now), (index, index)));
    }

    /// <summary>Adds keys in one entry. Each cluster adds another number, so that its states are its own.</summary>
    public async Task WriteAsync(TestNode node)
    {
        (ulong applied, DateTimeOffset sent) = (await AppliedAsync(node), Now);
        TxnOperation[] puts =
        [
            .. from i in Enumerable.Range(0, (7 * _clusters) - 6)
               select new PutRequest(Encoding.UTF8.GetBytes($"{_states.Count}-{i}"), new byte[1]),
        ];
        await node.Database.TxnAsync(new TxnRequest { Success = puts });
        State last = _states[^1];
        _states.Add(new(last.ClusterId, last.Keys + puts.Length, (sent, Now), (applied + 1, await AppliedAsync(node))));
    }

    /// <summary>The key counts that a cluster can have had at an index.</summary>
    public IEnumerable<long> At(ulong clusterId, ulong index) => Between(
        [.. _states.Where(state => state.ClusterId == clusterId)],
        mayHaveBegun: state => state.Index.Min <= index,
        hasBegun: state => state.Index.Max <= index);

    /// <summary>The key counts that a restore to a true time may give.</summary>
    public IEnumerable<long> At(DateTimeOffset time) =>
        Between(_states, state => state.Time.Min <= time, state => state.Time.Max <= time - MaxLack);

    private static IEnumerable<long> Between(
        List<State> states, Func<State, bool> mayHaveBegun, Predicate<State> hasBegun) =>
        states.Skip(states.FindLastIndex(hasBegun)).TakeWhile(mayHaveBegun).Select(state => state.Keys);

    private static async Task<ulong> AppliedAsync(TestNode node)
    {
        await node.Database.GetAsync(new byte[] { 1 });
        return ((HarmonyDb)node.Database).View.Applied.Value;
    }

    /// <summary>A state, with bounds of the time and the index at which it began.</summary>
    internal sealed record State(
        ulong ClusterId, long Keys, (DateTimeOffset Min, DateTimeOffset Max) Time, (ulong Min, ulong Max) Index);
}
