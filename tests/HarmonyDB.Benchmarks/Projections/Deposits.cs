using System.Diagnostics;
using System.Text.Json;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Serialization;
using HarmonyDB.Collections;
using HarmonyDB.Persistence;

namespace HarmonyDB.Benchmarks.Projections;

/// <summary>The event. <paramref name="Sent"/> is a timestamp of <see cref="Stopwatch"/>.</summary>
public sealed record Deposited(long Amount, long Sent);

/// <summary>The document of one account.</summary>
public sealed record Balance(long Total, long Count, long Sent);

/// <summary>The manual advises a serializer of one's own. This one uses System.Text.Json, as Marten does.</summary>
internal sealed class DepositSerializer(ExtendedActorSystem system) : Serializer(system)
{
    public override int Identifier => 1000;

    public override bool IncludeManifest => false;

    public override byte[] ToBinary(object obj) => JsonSerializer.SerializeToUtf8Bytes((Deposited)obj);

    public override object FromBinary(byte[] bytes, Type type) => JsonSerializer.Deserialize<Deposited>(bytes)!;
}

internal sealed class Balances(string name) : ReadModelProjection(name)
{
    public static readonly DictionaryDefinition<string, Balance> ByAccount = new("by-account");

    public override async ValueTask HandleAsync(
        EventEnvelope envelope, ICollectionScope model, CancellationToken cancellationToken)
    {
        var deposited = (Deposited)envelope.Event;
        HarmonyDictionary<string, Balance> balances = model.Open(ByAccount);
        (bool found, Balance old) = await balances.TryGetAsync(envelope.PersistenceId, cancellationToken);
        var balance =
            new Balance((found ? old.Total : 0) + deposited.Amount, found ? old.Count + 1 : 1, deposited.Sent);
        await balances.SetAsync(envelope.PersistenceId, balance, null, cancellationToken);
    }
}

internal sealed class Account(string id) : UntypedPersistentActor
{
    public override string PersistenceId => id;

    protected override void OnRecover(object message)
    {
    }

    protected override void OnCommand(object message) => Persist(message, _ =>
    {
        if (!Sender.IsNobody())
        {
            Sender.Tell(LastSequenceNr);
        }
    });
}
