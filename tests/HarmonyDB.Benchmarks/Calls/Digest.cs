using System.Data.Common;

namespace HarmonyDB.Benchmarks.Calls;

/// <summary>Reduces a result to a number, which is equal on both sides. An empty result is 0.</summary>
internal static class Digest
{
    /// <summary>Appends a part. The order of the parts counts.</summary>
    public static long Then(this long digest, long next) => (digest * 31) + next;

    public static long Of(bool value) => value ? 1 : 0;

    public static long Of(string text) => text.GetHashCode(StringComparison.Ordinal);

    public static long Of(double score) => BitConverter.DoubleToInt64Bits(score);

    // Hashing the long text would add the same time to both sides, and so move each ratio towards 1.
    public static long Of(Customer? value) => value is null
        ? 0
        : Of(value.Email).Then(value.Id).Then(value.Day.UtcTicks).Then(value.Points)
            .Then(value.City.Length + value.Address.Length);

    public static long Of((bool Found, Customer Value) result) => result.Found ? Of(result.Value) : 0;

    public static long Of(KeyValuePair<string, Customer> entry) => Of(entry.Key).Then(Of(entry.Value));

    public static long Of(KeyValuePair<string, double> entry) => Of(entry.Key).Then(Of(entry.Value));

    public static long OfJson(ReadOnlySpan<byte> json) => Of(Customer.Decode(json));

    public static long Of<T>(IEnumerable<T> items, Func<T, long> digestOf)
    {
        long digest = 0;
        foreach (T item in items)
        {
            digest = digest.Then(digestOf(item));
        }

        return digest;
    }

    public static async ValueTask<long> OfAsync<T>(IAsyncEnumerable<T> items, Func<T, long> digestOf)
    {
        long digest = 0;
        await foreach (T item in items)
        {
            digest = digest.Then(digestOf(item));
        }

        return digest;
    }

    /// <summary>For a call without a result.</summary>
    public static async ValueTask<long> OfAsync(ValueTask call)
    {
        await call;
        return 0;
    }

    /// <summary>For a call without a result.</summary>
    public static ValueTask<long> OfAsync(Task call) => OfAsync(new ValueTask(call));

    /// <summary>A row with an integer.</summary>
    public static long NumberRow(DbDataReader row) => row.GetInt64(0);

    /// <summary>A row with a text.</summary>
    public static long TextRow(DbDataReader row) => Of(row.GetString(0));

    /// <summary>A row with a value's JSON.</summary>
    public static long ValueRow(DbDataReader row) => OfJson(row.GetFieldValue<byte[]>(0));

    /// <summary>A row with a key and a value's JSON.</summary>
    public static long EntryRow(DbDataReader row) => TextRow(row).Then(OfJson(row.GetFieldValue<byte[]>(1)));

    /// <summary>A row with a member and its score.</summary>
    public static long ScoredRow(DbDataReader row) => TextRow(row).Then(Of(row.GetDouble(1)));
}
