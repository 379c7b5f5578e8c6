using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

[Trait("Speed", "Slow")]
public sealed class OutboxLogTests
{
    private static readonly QueueDefinition<string> Mail = new("mail");

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task NewProjection_LogsThatItFillsItsNewQueue_AndALateUseOfItsModel(bool duringNextEvent)
    {
        await using var nodes = new TestNodes();
        ActorSystem system = await nodes.StartAsync(akka => akka
            .AddHocon("akka { loglevel = WARNING, loggers = [] }", HoconAddMode.Prepend)
            .WithHarmonyDb(nodes.In("local")).WithHarmonyPersistence());
        using var log = Inbox.Create(system);
        system.EventStream.Subscribe(log.Receiver, typeof(LogEvent));
        Plugins plugins = Plugins.Add(system);
        var projections = new HarmonyProjections(system);
        var gate = new Gate();
        Task forgotten = Task.CompletedTask;
        await plugins.WriteAsync("a", 1, "first", "next");

        projections.Start(new Chain(plugins.Identifier, 2)
        {
            JournalPluginId = plugins.JournalId,
            Then = async (e, model, token) =>
            {
                if (e is "first")
                {
                    forgotten = SendLaterAsync(model);
                    return;
                }

                await (duringNextEvent ? FinishForgottenAsync() : Task.CompletedTask);
                await model.Open(Mail).EnqueueAsync("next", cancellationToken: token);
            },
        });
        await projections.WaitForAsync(plugins.Identifier);
        await (duringNextEvent ? Task.CompletedTask : FinishForgottenAsync());

        List<string> missing = ["fills the queue \"mail\"", "after the handler returned"];
        while (missing.Count > 0)
        {
            string line = $"{await log.ReceiveAsync(Plugins.Timeout)}";
            missing.RemoveAll(text => line.Contains(text, StringComparison.Ordinal));
        }

        Assert.Contains("next", await ProjectionCalls.ItemsAsync(new(HarmonyDb.Connect(system)), Mail));

        async Task SendLaterAsync(ICollectionScope model)
        {
            await gate.PassAsync();
            await model.Open(Mail).EnqueueAsync("late");
        }

        Task FinishForgottenAsync()
        {
            gate.Open();
            return Task.WhenAny(forgotten);
        }
    }
}
