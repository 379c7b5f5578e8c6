using Akka.Actor;
using Akka.Persistence;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace HarmonyDB.Fixtures;

/// <summary>What 0.6.0 adds to <c>files.tar.gz</c>. Its writer and its tests share this file.</summary>
internal static class ReleasedOffice
{
    public const string Error = "The printer is offline.";

    public static readonly QueueDefinition<string> Prints = new("prints") { MaxAttempts = 1 };

    /// <summary>The sizes that share pages, in KB.</summary>
    public static readonly int[] Sizes = [.. Enumerable.Range(1, 13)];

    public static byte[] KeyOf(int size) => [.. "document/"u8, (byte)('a' + size)];

    /// <summary>Bytes with a prime period, so that a misplaced fragment shows.</summary>
    public static byte[] Document(int size, int version) =>
        [.. Enumerable.Range((size * 10) + version, size * 1000).Select(i => (byte)(i % 251))];

    /// <summary>Two jobs whose first attempts fail.</summary>
    public static void AddOfficeJobs(this IServiceCollection services) => services
        .AddHarmonyJob<Printer>("requested")
        .AddHarmonyJob<Printer>("paused", ReleasedSite.LeapDays);

    public sealed class Printer : IRecurringJob, IQueueHandler<string>
    {
        public Task RunAsync(JobRun run, CancellationToken cancellationToken) =>
            run.Attempt == 1 ? throw new IOException(Error) : Task.CompletedTask;

        public Task HandleAsync(Delivery<string> delivery, CancellationToken cancellationToken) =>
            throw new IOException(Error);
    }

    /// <summary>Stores a snapshot and then an event. It answers any text with what it has recovered.</summary>
    public sealed class Binder : ReceivePersistentActor
    {
        public Binder(int size)
        {
            PersistenceId = $"binder-{size}";
            List<byte[]> recovered = [];
            IActorRef caller = ActorRefs.Nobody;
            byte[] next = [];
            Recover<SnapshotOffer>(offer => recovered.Add((byte[])offer.Snapshot));
            Recover<byte[]>(recovered.Add);
            Command<string>(_ => Sender.Tell(recovered.ToArray()));
            Command<(byte[] Snapshot, byte[] Event)>(data =>
            {
                (caller, next) = (Sender, data.Event);
                SaveSnapshot(data.Snapshot);
            });
            Command<SaveSnapshotSuccess>(_ => Persist(next, _ => caller.Tell(LastSequenceNr)));
        }

        public override string PersistenceId { get; }
    }
}
