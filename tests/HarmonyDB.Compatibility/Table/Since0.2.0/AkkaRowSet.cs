using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace HarmonyDB.Compatibility;

/// <summary>Rows of an application with Akka.Hosting.</summary>
internal abstract class AkkaRowSet(string since) : RowSet(since)
{
    public virtual void Configure(AkkaConfigurationBuilder akka)
    {
    }

    /// <summary>Recovers a <see cref="Diary"/>, sends it commands, stops it, and returns its last reply.</summary>
    protected async Task<object?> AskDiaryAsync(string id, params object[] commands)
    {
        IActorRef diary = Services.GetRequiredService<ActorSystem>().ActorOf(Props.Create(() => new Diary(id)));
        object? reply = null;
        foreach (object command in commands)
        {
            reply = await diary.Ask(command);
        }

        await diary.GracefulStop(TimeSpan.FromMinutes(1));
        return reply;
    }
}
