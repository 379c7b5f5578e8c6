using System.Buffers.Binary;
using Akka.Actor;
using HarmonyDB.Client;

namespace HarmonyDB.Samples.Counter;

/// <summary>To a <see cref="CounterActor"/>: increment a counter. The response is <see cref="Counted"/>.</summary>
/// <param name="What">What is counted.</param>
internal sealed record Count(string What);

/// <summary>The new count, or why it was not incremented.</summary>
/// <param name="Value">The count after this one.</param>
/// <param name="Failure">Null when it was counted.</param>
internal sealed record Counted(long Value, HarmonyException? Failure);

/// <summary>
/// An application's actor that counts. It keeps no state itself, so any number of instances can run on any node, and
/// any of them can fail. It reads a count and writes it back in a transaction that succeeds only if the count is
/// unchanged.
/// </summary>
internal sealed class CounterActor : ReceiveActor
{
    private readonly IHarmonyDb _database;

    /// <summary>Creates the actor.</summary>
    public CounterActor(IHarmonyDb database)
    {
        _database = database;
        Receive<Count>(count =>
        {
            // The result is piped to the sender, and the actor handles the next message meanwhile.
            var sender = Sender;
            CountAsync(System.Text.Encoding.UTF8.GetBytes($"/count/{count.What}")).PipeTo(sender);
        });
    }

    /// <summary>The number that a value holds.</summary>
    public static long Read(ReadOnlySpan<byte> value) => value.IsEmpty ? 0 : BinaryPrimitives.ReadInt64BigEndian(value);

    private async Task<Counted> CountAsync(byte[] key)
    {
        try
        {
            while (true)
            {
                // Read in place: a number and a revision are all that leaves the store.
                var (value, revision) = await _database.ReadAsync(
                    key, 0, static (entry, _) => (Read(entry.Value), entry.ModRevision));
                byte[] next = new byte[sizeof(long)];
                BinaryPrimitives.WriteInt64BigEndian(next, value + 1);
                var done = await _database.TxnAsync(new TxnRequest
                {
                    Compares = [TxnCompare.ModRevision(key, TxnCompareResult.Equal, revision)],
                    Success = [new PutRequest(key, next)],
                });
                if (done.Succeeded)
                {
                    return new Counted(value + 1, null);
                }
            }
        }
        catch (HarmonyException failure)
        {
            return new Counted(0, failure);
        }
    }
}
