using System.Threading.Channels;
using HarmonyDB.Client;

namespace HarmonyDB.Watches;

/// <summary>
/// Wakes the live queries of event streams when their topic has something new. A signal carries no data: each query
/// reads the store at its own pace, so a slow one holds nothing back, and an idle one reads nothing.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class StreamSignals
{
    private const int MaxSubscriptions = 1_000_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, HashSet<Subscription>> _byTopic = [];
    private int _count;

    /// <summary>Subscribes to a topic. Read the store after this, so that nothing is missed in between.</summary>
    /// <exception cref="TooManyRequestsException">There are too many subscriptions.</exception>
    public Subscription Subscribe(ulong topic)
    {
        var subscription = new Subscription(this, topic);
        lock (_gate)
        {
            _count += _count < MaxSubscriptions
                ? 1
                : throw new TooManyRequestsException($"{MaxSubscriptions} live queries are open on this node already.");
            _byTopic.TryAdd(topic, []);
            _byTopic[topic].Add(subscription);
        }

        return subscription;
    }

    /// <summary>Wakes the subscribers of topics whose changes readers can see by now.</summary>
    public void Raise(HashSet<ulong> topics)
    {
        lock (_gate)
        {
            foreach (ulong topic in topics)
            {
                if (_byTopic.TryGetValue(topic, out HashSet<Subscription>? subscriptions))
                {
                    Wake(subscriptions);
                }
            }
        }
    }

    /// <summary>Wakes all subscribers: the store was replaced or closed.</summary>
    public void RaiseAll()
    {
        lock (_gate)
        {
            foreach (HashSet<Subscription> subscriptions in _byTopic.Values)
            {
                Wake(subscriptions);
            }
        }
    }

    private static void Wake(HashSet<Subscription> subscriptions)
    {
        foreach (Subscription subscription in subscriptions)
        {
            subscription.Signal.Writer.TryWrite(true);
        }
    }

    /// <summary>One query's subscription. Signals that arrive before it waits count as one.</summary>
    internal sealed class Subscription(StreamSignals owner, ulong topic) : IDisposable
    {
        /// <summary>Holds the signal.</summary>
        public Channel<bool> Signal { get; } = Channel.CreateBounded<bool>(1);

        /// <inheritdoc/>
        public void Dispose()
        {
            lock (owner._gate)
            {
                if (owner._byTopic.TryGetValue(topic, out HashSet<Subscription>? all) && all.Remove(this))
                {
                    owner._count--;
                    if (all.Count == 0)
                    {
                        owner._byTopic.Remove(topic);
                    }
                }
            }
        }
    }
}
