using Akka;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using HarmonyDB.Collections;

namespace HarmonyDB.Faults.Day.Shop;

/// <summary>A command and its event. The amount is random, and identifies the deposit.</summary>
internal sealed record Deposit(string Account, long Amount)
{
    /// <summary>Only multiples of this go to the outbox, so that its worker keeps up with a rush.</summary>
    public const int PostedUnit = 16;

    public bool NeedsPosting() => Amount % PostedUnit == 0;

    public bool NeedsReminder() => Amount % (4 * PostedUnit) == 0;
}

internal sealed record Remind(long Amount);

internal sealed record GetBalance;

/// <summary>Stops an entity after its pending write, which a <see cref="PoisonPill"/> would not wait for.</summary>
internal sealed record Close;

internal sealed record AccountState(long Balance);

/// <summary>A sharded persistent actor that times its recovery, its events and its snapshots.</summary>
internal sealed class Account : ReceivePersistentActor
{
    public const string Tag = "deposit";
    public const string PersistCall = "persist";
    public const int Count = 40;

    private const int EventsPerSnapshot = 10;

    private readonly Dictionary<long, Call> _snapshots = [];
    private Call _call = new("recover");
    private long _balance;

    public Account(string id, HarmonyCollections collections)
    {
        PersistenceId = id;
        Recover<SnapshotOffer>(offer => _balance = ((AccountState)offer.Snapshot).Balance);
        Recover<Deposit>(deposit => _balance += deposit.Amount);
        Recover<RecoveryCompleted>(_ => _call.End());
        Command<Deposit>(deposit =>
        {
            _call = new Call(PersistCall);
            Persist(new Tagged(deposit, [Tag]), _ => Persisted(deposit));
        });
        Command<Remind>(remind =>
        {
            new Call("note a reminder")
                .RunAsync(() => collections.Open(Schema.Reminded).SetAsync(remind.Amount, id).AsTask())
                .PipeTo(Sender, success: () => Done.Instance);
        });
        Command<SaveSnapshotSuccess>(saved => SnapshotEnded(saved.Metadata, null));
        Command<SaveSnapshotFailure>(failed => SnapshotEnded(failed.Metadata, failed.Cause));
        Command<GetBalance>(_ => Sender.Tell(_balance));
        Command<Close>(_ => Context.Stop(Self));
    }

    public override string PersistenceId { get; }

    public static string Id(int number) => $"a{number}";

    // A stop does not wait for snapshots, so their replies are lost. An open write or recovery stays open.
    protected override void PostStop()
    {
        foreach (Call snapshot in _snapshots.Values)
        {
            snapshot.End();
        }

        base.PostStop();
    }

    protected override void OnRecoveryFailure(Exception reason, object? message = null)
    {
        _call.End(reason);
        base.OnRecoveryFailure(reason, message);
    }

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr)
    {
        _call.End(cause);
        base.OnPersistFailure(cause, @event, sequenceNr);
    }

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
    {
        _call.End(cause);
        base.OnPersistRejected(cause, @event, sequenceNr);
    }

    private void Persisted(Deposit deposit)
    {
        _call.End();
        _balance += deposit.Amount;
        Sender.Tell(new Receipt(PersistenceId, LastSequenceNr, deposit.Amount, _balance));
        if (LastSequenceNr % EventsPerSnapshot == 0)
        {
            _snapshots[LastSequenceNr] = new Call("save a snapshot");
            SaveSnapshot(new AccountState(_balance));
        }
    }

    private void SnapshotEnded(SnapshotMetadata snapshot, Exception? error)
    {
        _snapshots.Remove(snapshot.SequenceNr, out Call? call);
        call?.End(error);
    }
}
