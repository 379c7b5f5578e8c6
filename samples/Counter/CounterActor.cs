using System.Buffers.Binary;
using Akka.Actor;
using HarmonyDB.Client;

namespace HarmonyDB.Samples.Counter;

/// <summary>
/// To a <see cref="CounterActor"/>: count one more of something. Answered with <see cref="Counted"/>.
/// </summary>
/// <param name="What">What is counted.</param>
internal sealed record Count(string What);

/// <summary>What the count is now, or why it was not counted.</summary>
/// <param name="Value">The count after this one.</param>
/// <param name="Failure">Null when it was counted.</param>
internal sealed record Counted(long Value, HarmonyException? Failure);

/// <summary>
/// Counts, like an actor of your application: it keeps nothing itself, so it can run on every node, any number of
/// times, and any of them can fall. A count is read and put back in a transaction that only goes through if nobody else
/// has changed it meanwhile.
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
            // The answer goes to whoever asked, when it is there; the actor takes the next message meanwhile.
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
