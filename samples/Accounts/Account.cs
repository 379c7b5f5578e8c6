using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using HarmonyDB.Persistence;

namespace HarmonyDB.Samples.Accounts;

/// <summary>Adds an amount, and responds with the balance. It is safe to repeat: each id counts once.</summary>
/// <param name="Account">The account.</param>
/// <param name="Id">The sender's id for this deposit, unique among all accounts.</param>
/// <param name="Amount">In cents.</param>
public sealed record Deposit(string Account, string Id, long Amount);

/// <summary>Names an account, and responds with false if another one has the name. It is safe to repeat.</summary>
public sealed record Rename(string Account, string Name);

/// <summary>Asks for an account's balance.</summary>
public sealed record GetBalance(string Account);

/// <summary>
/// Stops an account when its shard moves. Unlike the default, <see cref="PoisonPill"/>, it waits for a pending write
/// and the commands behind it, so their senders get replies.
/// </summary>
public sealed record StopEntity;

/// <summary>The event of a deposit.</summary>
public sealed record Deposited(string Account, string Id, long Amount);

/// <summary>The event of a new name, which frees the old one.</summary>
public sealed record Renamed(string Name, string? OldName);

/// <summary>An account's state, and its snapshot.</summary>
public sealed record AccountState(string? Name, long Balance);

/// <summary>An event-sourced account, whose events the rules may reject.</summary>
public sealed class Account : RuledPersistentActor
{
    /// <summary>How its persistence id begins.</summary>
    public const string Prefix = "account-";

    /// <summary>The tag of its deposits.</summary>
    public const string Tag = "account";

    private const int EventsPerSnapshot = 4;

    private AccountState _state = new(null, 0);

    /// <summary>Creates the account, which then recovers its state.</summary>
    public Account(string id)
    {
        PersistenceId = Prefix + id;
        Recover<SnapshotOffer>(offer => _state = (AccountState)offer.Snapshot);
        Recover<Deposited>(Apply);
        Recover<Renamed>(Apply);
        Command<GetBalance>(_ => Sender.Tell(_state.Balance));
        Command<Rename>(rename => rename.Name == _state.Name, _ => Sender.Tell(true));
        Command<Rename>(rename => Persist(
            new Renamed(rename.Name, _state.Name),
            renamed =>
            {
                Apply(renamed);
                Sender.Tell(true);
            },
            rejected: cause => Sender.Tell(cause is NameTakenException ? false : new Status.Failure(cause))));
        Command<Deposit>(deposit => Persist(
            new Tagged(new Deposited(id, deposit.Id, deposit.Amount), [Tag]),
            stored =>
            {
                Apply((Deposited)stored.Payload);
                Sender.Tell(_state.Balance);
                if (LastSequenceNr % EventsPerSnapshot == 0)
                {
                    SaveSnapshot(_state);
                }
            },
            rejected: cause =>
                Sender.Tell(cause is RepeatedDepositException ? _state.Balance : new Status.Failure(cause))));
        Command<SaveSnapshotSuccess>(
            saved => DeleteSnapshots(new SnapshotSelectionCriteria(saved.Metadata.SequenceNr - 1)));
        Command<DeleteSnapshotsSuccess>(_ => { });
        Command<StopEntity>(_ => Context.Stop(Self));
    }

    /// <inheritdoc/>
    public override string PersistenceId { get; }

    private void Apply(Deposited deposited) => _state = _state with { Balance = _state.Balance + deposited.Amount };

    private void Apply(Renamed renamed) => _state = _state with { Name = renamed.Name };
}
