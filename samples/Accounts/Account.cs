using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace HarmonyDB.Samples.Accounts;

/// <summary>Adds an amount, and responds with the balance. It is safe to repeat: each number counts once.</summary>
/// <param name="Account">The account.</param>
/// <param name="Number">Counts the account's deposits, from 1.</param>
/// <param name="Amount">In cents.</param>
public sealed record Deposit(string Account, long Number, long Amount);

/// <summary>Asks for an account's balance.</summary>
public sealed record GetBalance(string Account);

/// <summary>
/// Stops an account when its shard moves. Unlike the default, <see cref="PoisonPill"/>, it waits for a pending write
/// and the commands behind it, so their senders get replies.
/// </summary>
public sealed record StopEntity;

/// <summary>The event of a deposit.</summary>
public sealed record Deposited(string Account, long Number, long Amount);

/// <summary>An account's state, and its snapshot.</summary>
public sealed record AccountState(long LastNumber, long Balance);

/// <summary>An event-sourced account. Nothing in it is specific to HarmonyDB.</summary>
public sealed class Account : ReceivePersistentActor
{
    /// <summary>The tag of all its events.</summary>
    public const string Tag = "account";

    private const int EventsPerSnapshot = 4;

    private AccountState _state = new(0, 0);

    /// <summary>Creates the account, which then recovers its state.</summary>
    public Account(string id)
    {
        PersistenceId = $"account-{id}";
        Recover<SnapshotOffer>(offer => _state = (AccountState)offer.Snapshot);
        Recover<Deposited>(Apply);
        Command<GetBalance>(_ => Sender.Tell(_state.Balance));
        Command<Deposit>(deposit => deposit.Number <= _state.LastNumber, _ => Sender.Tell(_state.Balance));
        Command<Deposit>(
            deposit => Persist(new Tagged(new Deposited(id, deposit.Number, deposit.Amount), [Tag]), stored =>
            {
                Apply((Deposited)stored.Payload);
                Sender.Tell(_state.Balance);
                if (LastSequenceNr % EventsPerSnapshot == 0)
                {
                    SaveSnapshot(_state);
                }
            }));
        Command<SaveSnapshotSuccess>(
            saved => DeleteSnapshots(new SnapshotSelectionCriteria(saved.Metadata.SequenceNr - 1)));
        Command<DeleteSnapshotsSuccess>(_ => { });
        Command<StopEntity>(_ => Context.Stop(Self));
    }

    /// <inheritdoc/>
    public override string PersistenceId { get; }

    private void Apply(Deposited deposited) => _state = new(deposited.Number, _state.Balance + deposited.Amount);
}
