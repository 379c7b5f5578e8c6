using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace HarmonyDB.Samples.Migration;

internal sealed record AddItem(string Cart);

internal sealed record ItemAdded;

internal sealed record CartState(int Items);

internal sealed record StopEntity;

/// <summary>Counts its items. With every fifth it saves a snapshot, and deletes its events.</summary>
internal sealed class Cart : ReceivePersistentActor
{
    public const string Tag = "cart";
    public const int SnapshotEvery = 5;

    private int _items;
    private IActorRef _customer = ActorRefs.Nobody;

    public Cart(string id, Action<int> onRecovered)
    {
        PersistenceId = id;
        Recover<SnapshotOffer>(offer => _items = ((CartState)offer.Snapshot).Items);
        Recover<ItemAdded>(_ => _items++);
        Recover<RecoveryCompleted>(_ => onRecovered(_items));
        Command<AddItem>(_ => Persist(new Tagged(new ItemAdded(), [Tag]), _ => OnAdded()));
        Command<SaveSnapshotSuccess>(saved => DeleteMessages(saved.Metadata.SequenceNr));
        Command<DeleteMessagesSuccess>(_ => _customer.Tell(_items));
        Command<StopEntity>(_ => Context.Stop(Self));
    }

    public override string PersistenceId { get; }

    // The reply waits for the delete, so that the demo knows which events are left.
    private void OnAdded()
    {
        _customer = Sender;
        if (++_items % SnapshotEvery == 0)
        {
            SaveSnapshot(new CartState(_items));
        }
        else
        {
            _customer.Tell(_items);
        }
    }
}
