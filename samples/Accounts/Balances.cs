using Akka.Persistence.Query;
using HarmonyDB.Collections;
using HarmonyDB.Persistence;

namespace HarmonyDB.Samples.Accounts;

/// <summary>Adds up the deposits of each account. Each event counts once, even if a node is killed.</summary>
public sealed class Balances : ReadModelProjection
{
    /// <summary>The balance of each account.</summary>
    public static readonly DictionaryDefinition<string, long> ByAccount = new("by-account");

    /// <summary>Creates the projection of all accounts' events.</summary>
    public Balances()
        : base("balances") => Tag = Account.Tag;

    /// <inheritdoc/>
    public override async ValueTask HandleAsync(EventEnvelope envelope, ICollectionScope model, CancellationToken token)
    {
        var deposited = (Deposited)envelope.Event;
        HarmonyDictionary<string, long> balances = model.Open(ByAccount);
        (_, long balance) = await balances.TryGetAsync(deposited.Account, token);
        await balances.SetAsync(deposited.Account, balance + deposited.Amount, cancellationToken: token);
    }
}
