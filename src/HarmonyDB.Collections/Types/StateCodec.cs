using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>The numbers that lists, counters and sequences keep, stored as JSON.</summary>
internal static class StateCodec
{
    private static readonly IValueCodec<long> Number = ValueCodec.Json<long>();
    private static readonly IValueCodec<Ends> ListEnds = ValueCodec.Json<Ends>();
    private static readonly byte[] StateKey = KeyEncoding.Encode("state");

    public static byte[] Encode(long number) => Number.Encode(number);

    public static byte[] Encode(Ends ends) => ListEnds.Encode(ends);

    /// <summary>The number in a state key; 0 if the key is missing.</summary>
    public static long NumberOf(this StoredCollection stored, KeyValue? state) =>
        state is null ? 0 : stored.Decode(Number, StateKey, state.Value.Span);

    /// <summary>The amount of one add to a counter.</summary>
    public static long DeltaOf(this StoredCollection stored, KeyValue delta) =>
        stored.Decode(Number, delta.Key.Span[stored.Keys.Entries.Length..], delta.Value.Span);

    public static Ends EndsOf(this StoredCollection stored, KeyValue? state) =>
        state is null ? default : stored.Decode(ListEnds, StateKey, state.Value.Span);

    /// <summary>Checks the definition and reads the state key, in one request.</summary>
    public static async ValueTask<KeyValue?> GetStateAsync(
        this StoredCollection stored, Transaction tx, CancellationToken token)
    {
        await tx.PrefetchAsync([stored.Keys.Definition, stored.Keys.State], token).ConfigureAwait(false);
        await stored.OpenAsync(tx, null, token).ConfigureAwait(false);
        tx.ContendFor(stored.Keys.State, stored.Keys.Lines, LineUse.Reads);
        return await tx.GetAsync(stored.Keys.State, token).ConfigureAwait(false);
    }
}

/// <summary>A list has the items numbered from <paramref name="Start"/> to before <paramref name="End"/>.</summary>
internal readonly record struct Ends(long Start, long End);
