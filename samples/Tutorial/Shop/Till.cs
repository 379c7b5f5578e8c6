using Akka.Actor;
using Akka.Persistence;

namespace Shop;

public sealed record Sell(string Item);

public sealed record Sold(string Item);

public sealed record Receipt(string Till, int Number);

public sealed class Till : ReceivePersistentActor
{
    private int _sales;

    public Till(string name)
    {
        PersistenceId = name;
        Recover<Sold>(_ => _sales++);
        Command<Sell>(sell => Persist(new Sold(sell.Item), _ =>
        {
            _sales++;
            Sender.Tell(new Receipt(name, _sales));
        }));
    }

    public override string PersistenceId { get; }
}
