using System.Globalization;
using System.Text;
using Akka.Actor;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using HarmonyDB.Client;
using HarmonyDB.Persistence;

namespace HarmonyDB.Samples.Accounts;

/// <summary>
/// A cluster singleton that adds up the deposits under the keys <c>balances/ACCOUNT</c>. One transaction stores a
/// balance
/// and the offset, so each event counts once, even if a node is killed or two singletons overlap.
/// </summary>
public sealed class BalanceProjection : ReceiveActor
{
    private const string OffsetKey = "projections/balances/offset";

    private readonly IHarmonyDb _database = HarmonyDb.Connect(Context.System);

    /// <summary>The key of an account's balance.</summary>
    public static string KeyOf(string account) => $"balances/{account}";

    /// <summary>Reads a number and the revision of its last change; both are 0 if the key does not exist.</summary>
    public static async Task<(long Value, long Revision)> ReadAsync(IHarmonyDb database, string key) =>
        await database.GetAsync(Encoding.UTF8.GetBytes(key)) is { } found
            ? (long.Parse(found.Value.Span, CultureInfo.InvariantCulture), found.ModRevision)
            : (0, 0);

    /// <inheritdoc/>
    protected override void PreStart()
    {
        HarmonyReadJournal queries = PersistenceQuery.Get(Context.System)
            .ReadJournalFor<HarmonyReadJournal>(HarmonyReadJournal.Identifier);

        // After any failure it starts again from the stored offset. It stops with this actor.
        RestartSource.WithBackoff(
                () => Source.FromTask(ReadAsync(_database, OffsetKey))
                    .ConcatMany(offset => queries.EventsByTag(Account.Tag, Offset.Sequence(offset.Value)))
                    .SelectAsync(1, ApplyAsync),
                RestartSettings.Create(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(2), 0.2))
            .To(Sink.Ignore<bool>())
            .Run(Context.Materializer());
    }

    private static PutRequest Put(string key, long value) =>
        new(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value.ToString(CultureInfo.InvariantCulture)));

    private async Task<bool> ApplyAsync(EventEnvelope envelope)
    {
        (Deposited deposited, long position) = ((Deposited)envelope.Event, ((Sequence)envelope.Offset).Value);
        while (await ReadAsync(_database, OffsetKey) is var (offset, revision) && offset < position)
        {
            (long balance, _) = await ReadAsync(_database, KeyOf(deposited.Account));
            TxnResult result = await _database.TxnAsync(new TxnRequest
            {
                Compares =
                    [TxnCompare.ModRevision(Encoding.UTF8.GetBytes(OffsetKey), TxnCompareResult.Equal, revision)],
                Success = [Put(KeyOf(deposited.Account), balance + deposited.Amount), Put(OffsetKey, position)],
            });
            if (result.Succeeded)
            {
                return true;
            }
        }

        return false;
    }
}
