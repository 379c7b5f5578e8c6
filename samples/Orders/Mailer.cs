using System.Collections.Concurrent;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;

namespace HarmonyDB.Samples.Orders;

internal sealed record Mail(string Customer, string Text);

/// <summary>Sends each customer's mail in order. A list stands in for the mail server.</summary>
internal sealed class Mailer(ConcurrentQueue<Mail> sent) : IQueueHandler<Mail>
{
    public Task HandleAsync(Delivery<Mail> delivery, CancellationToken cancellationToken)
    {
        // One mail fails once. That customer's next mail waits for the retry, and other customers do not.
        if (delivery is { Item.Text: "Order 1: Paid", Attempts: 1 })
        {
            throw new IOException("The mail server is busy.");
        }

        Console.WriteLine(delivery.Item);
        sent.Enqueue(delivery.Item);
        return Task.CompletedTask;
    }
}
