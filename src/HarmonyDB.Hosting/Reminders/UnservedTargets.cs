using System.Text;
using Akka.Event;
using HarmonyDB.Client;
using HarmonyDB.Collections;

namespace HarmonyDB.Hosting;

/// <summary>Logs the targets whose due reminders no node claims, also those that the program no longer adds.</summary>
internal sealed class UnservedTargets(IHarmonyDb database, TimeProvider time, ILoggingAdapter log)
{
    // For each queue: the revision of its first due reminder, and in how many checks that was seen.
    private readonly Dictionary<string, (long Revision, int Checks)> _heads = [];

    public async Task WatchAsync(HarmonyRemindersOptions options, Func<string, bool> isServed, CancellationToken stop)
    {
        var interval = TimeSpan.FromSeconds(Math.Clamp(options.ReplyTimeout.TotalSeconds, 1, 60));
        List<string>? stored = null;
        while (true)
        {
            await Task.Delay(interval, stop).ConfigureAwait(false);
            try
            {
                stored ??= await ListAsync(stop).ConfigureAwait(false);
                foreach (string queue in stored.Union(options.Targets.Select(t => t.QueueName)))
                {
                    await (isServed(queue) ? Task.CompletedTask : CheckAsync(queue, stop)).ConfigureAwait(false);
                }
            }
            catch (HarmonyException)
            {
                // No node can claim during an outage.
                _heads.Clear();
            }
        }
    }

    private async Task<List<string>> ListAsync(CancellationToken stop)
    {
        List<string> queues = [];
        var rest = KeyRange.Of(Encoding.UTF8.GetBytes(CollectionKeys.Root + ReminderTarget.QueuePrefix));
        while (await FirstAsync(rest, stop).ConfigureAwait(false) is { } next)
        {
            queues.Add(Encoding.UTF8.GetString(next.Key.Span[CollectionKeys.Root.Length..]).Split('/')[0]);
            rest = rest with { Start = KeyRange.Of(new CollectionKeys(CollectionKeys.Root, queues[^1]).Prefix).End };
            rest = rest.Past(next.Key.Span, descending: false);
        }

        return queues;
    }

    private async Task CheckAsync(string queue, CancellationToken stop)
    {
        var keys = new CollectionKeys(CollectionKeys.Root, queue);
        var due = new KeyRange(keys.Due, QueueRecord.DueKey(keys, time.GetUtcNow().UtcTicks + 1));
        if (await FirstAsync(due, stop).ConfigureAwait(false) is not { } head)
        {
            return;
        }

        (long revision, int checks) = _heads.GetValueOrDefault(queue);
        checks = revision == head.ModRevision ? checks + 1 : 1;
        _heads[queue] = (head.ModRevision, checks);
        if (checks > 1 && int.IsPow2(checks))
        {
            log.Warning(
                "{0} has due reminders that no node takes. Unless its receiver is only busy, add the target in "
                + "WithHarmonyReminders on a node whose ActorRegistry has a running actor for it.",
                queue);
        }
    }

    private async Task<KeyValue?> FirstAsync(KeyRange range, CancellationToken stop)
    {
        var request = new RangeRequest(range.Start, range.End) { Limit = 1, KeysOnly = true, WithoutCount = true };
        return (await database.RangeAsync(request, stop).ConfigureAwait(false)).KeyValues is [var first] ? first : null;
    }
}
