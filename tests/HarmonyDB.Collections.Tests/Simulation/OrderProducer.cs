namespace HarmonyDB.Collections.Tests;

/// <summary>A simulated process that changes an ordered queue. Each call returns at once, so calls overlap.</summary>
internal sealed class OrderProducer
{
    private readonly WorkerWorld _world;
    private readonly OrderModel _model;
    private readonly SimulatedProcess _process;
    private readonly HarmonyCollections _collections;
    private readonly DateTimeOffset _epoch;

    public OrderProducer(WorkerWorld world, OrderModel model, TimeSpan skew, SimulatedDatabase.Link link)
    {
        (_world, _model, _process) = (world, model, new SimulatedProcess(world.Loop, skew));
        _collections = world.Database.Connect(_process, "producer", link);
        _epoch = _process.Clock.GetUtcNow() - world.Now;
    }

    public int RunningCalls { get; private set; }

    private HarmonyQueue<int> Queue => _collections.Open(_world.Definition);

    /// <summary>Enqueues one item alone, or several in a transaction. An empty id stands for a new one.</summary>
    public void Enqueue(params Work[] items)
    {
        int first = _world.Items.Count;
        _world.Items.AddRange(items);
        Start([.. items.Select(item => item.Id)], async () =>
        {
            await (items.Length == 1
                ? AddAsync(Queue)
                : _collections.TransactAsync(scope => AddAsync(scope.Open(_world.Definition))));

            // A second call with an id may replace the first within one commit.
            bool areStored = items.All(item => _model.WasStored(item)
                || (item.Id.Length > 0 && _world.Items.FindLast(other => other.Id == item.Id) != item));
            _model.Check(1, areStored, "an enqueue has succeeded without its item");
        });

        async Task AddAsync(HarmonyQueue<int> queue)
        {
            foreach ((int i, Work item) in items.Index())
            {
                await queue.EnqueueAsync(first + i, _epoch + item.Due, item.Id.Length == 0 ? null : item.Id);
            }
        }
    }

    public void Cancel(string id) => Start([id], () => Queue.CancelAsync(id).AsTask());

    public void Discard(string id) => Start([id], () => Queue.DiscardAsync(id).AsTask());

    public void Requeue(string id) => Start([], () => Queue.RequeueAsync(id).AsTask());

    private void Start(string[] removed, Func<Task> call)
    {
        RunningCalls++;
        _model.Removing.AddRange(removed);
        _world.Observe(_process.RunAsync(async () =>
        {
            try
            {
                await call();
            }
            catch (OutcomeUnknownException)
            {
                // The model has seen whether it has committed.
            }

            RunningCalls--;
            Array.ForEach(removed, id => _model.Removing.Remove(id));
        }));
    }
}
