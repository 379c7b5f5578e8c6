using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Collections;

namespace HarmonyDB.Hosting;

/// <summary>Delivers the due reminders of one target on this node. Only those in delivery are in memory.</summary>
internal sealed class ReminderDispatcher
{
    // A claim outlasts the wait for the reply by the time that the acknowledgement may need.
    private static readonly TimeSpan AcknowledgementTime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(5);

    private readonly ActorSystem _system;
    private readonly HarmonyRemindersOptions _options;
    private readonly ReminderTarget _target;
    private readonly HarmonyCollections _collections;
    private readonly QueueDefinition<StoredReminder> _queue;
    private readonly TimeProvider _time;
    private readonly ILoggingAdapter _log;
    private readonly SemaphoreSlim _slots;

    private ReminderDispatcher(ActorSystem system, HarmonyRemindersOptions options, ReminderTarget target)
    {
        _system = system;
        _options = options;
        _target = target;
        _collections = HostedCollections.Collections(system, options.Database);
        _queue = options.QueueOf(target);
        _time = HostedCollections.Reminders(system, options.Database).Time;
        _log = Logging.GetLogger(system, typeof(HarmonyReminders));
        _slots = new SemaphoreSlim(options.MaxConcurrentDeliveries);
    }

    /// <summary>Starts one for each target. They stop before the application's actors and shards do.</summary>
    public static void StartAll(ActorSystem system, HarmonyRemindersOptions options)
    {
        var stop = new CancellationTokenSource();
        Task[] running =
            [.. options.Targets.Select(t => new ReminderDispatcher(system, options, t).RunAsync(stop.Token))];
        system.RegisterOnTermination(stop.Cancel);
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseServiceUnbind, "harmony-reminders", async () =>
        {
            await stop.CancelAsync().ConfigureAwait(false);

            // Well within the phase's timeout. What is left is delivered again when its claim runs out.
            await Task.WhenAll(running).WaitAsync(TimeSpan.FromSeconds(2))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return Akka.Done.Instance;
        });
    }

    private async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                IActorRef receiver = await _target.ResolveAsync(ActorRegistry.For(_system), stop).ConfigureAwait(false);
                await ReceiveAsync(receiver, stop).ConfigureAwait(false);
            }
            catch (Exception e) when (!stop.IsCancellationRequested)
            {
                _log.Error(e, "Cannot receive from {0}. Trying again in {1}.", _queue.Name, RestartDelay);
                await Task.Delay(RestartDelay, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (Exception)
            {
                // The system is stopping.
            }
        }

        for (int i = 0; i < _options.MaxConcurrentDeliveries; i++)
        {
            await _slots.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        }
    }

    private async Task ReceiveAsync(IActorRef receiver, CancellationToken stop)
    {
        // A prefetched reminder is handed out with at least half of its claim left.
        TimeSpan claimFor = (2 * _options.ReplyTimeout) + AcknowledgementTime;
        int prefetch = Math.Min(64, _options.MaxConcurrentDeliveries);
        await foreach (Delivery<StoredReminder> delivery in
            _collections.Open(_queue).ReceiveAsync(claimFor, prefetch, stop).ConfigureAwait(false))
        {
            await _slots.WaitAsync(stop).ConfigureAwait(false);
            _ = DeliverAsync(receiver, delivery);

            // Claims no more until there is room for another.
            await _slots.WaitAsync(stop).ConfigureAwait(false);
            _slots.Release();
        }
    }

    private async Task DeliverAsync(IActorRef receiver, Delivery<StoredReminder> delivery)
    {
        try
        {
            string? error = await AskAsync(receiver, delivery).ConfigureAwait(false);
            await (error is null
                ? AcknowledgeAsync(delivery)
                : _collections.Open(_queue).RetryAsync(delivery, error).AsTask()).ConfigureAwait(false);
        }
        catch (DeliveryLostException)
        {
            // It was replaced or cancelled meanwhile, often by its receiver.
        }
        catch (HarmonyException e)
        {
            _log.Warning("The reminder {0} of {1} may fire again: {2}", delivery.Id, _queue.Name, e.Message);
        }
        finally
        {
            _slots.Release();
        }
    }

    // Returns why the delivery failed; null if the receiver replied.
    private async Task<string?> AskAsync(IActorRef receiver, Delivery<StoredReminder> delivery)
    {
        string error;
        try
        {
            StoredReminder reminder = delivery.Item;
            object message =
                _system.Serialization.Deserialize(reminder.Message, reminder.Serializer, reminder.Manifest);
            object reply = await receiver.Ask(ReminderTarget.Address(reminder.Entity, message), _options.ReplyTimeout)
                .ConfigureAwait(false);
            if (reply is not Status.Failure failure)
            {
                return null;
            }

            error = failure.Cause?.Message ?? "The receiver replied with a failure.";
        }
        catch (AskTimeoutException)
        {
            error = $"No reply within {_options.ReplyTimeout}. The receiver must reply to a reminder when it is done.";
        }
        catch (Exception e)
        {
            error = e.Message;
        }

        _log.Warning(
            "Attempt {0} of the reminder {1} of {2} failed: {3}", delivery.Attempts, delivery.Id, _queue.Name, error);
        return error;
    }

    private Task AcknowledgeAsync(Delivery<StoredReminder> delivery) =>
        delivery.Item.NextAfter(_time.GetUtcNow()) is not { } next
            ? _collections.Open(_queue).AckAsync(delivery).AsTask()
            : _collections.TransactAsync(async scope =>
            {
                await scope.Open(_queue).AckAsync(delivery).ConfigureAwait(false);
                await scope.Open(_queue).EnqueueAsync(next, next.Due, delivery.Id).ConfigureAwait(false);
            });
}
