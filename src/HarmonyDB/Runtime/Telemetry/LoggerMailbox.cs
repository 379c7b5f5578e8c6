using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;
using Akka.Event;

namespace HarmonyDB.Telemetry;

/// <summary>
/// The mailbox of Akka.NET's loggers, which restates remoting's failed connections and drops its repeated lines.
/// </summary>
/// <remarks>
/// Akka.Remote has no retry gate for an address that Akka.Cluster has removed, so each heartbeat to it is a failed
/// connection. A mailbox works for whichever logger the application has, and leaves its log filters alone.
/// </remarks>
internal sealed class LoggerMailbox(Settings settings, Config config)
    : MailboxType(settings, config), IProducesMessageQueue<LoggerMailbox.Events>
{
    public override IMessageQueue Create(IActorRef owner, ActorSystem system) => new Events(system);

    /// <summary>Filters as the logger takes its events, so that senders do none of the work.</summary>
    internal sealed class Events(ActorSystem system)
        : IMessageQueue, ILoggerMessageQueueSemantics, IUnboundedMessageQueueSemantics
    {
        private readonly ConcurrentQueue<Envelope> _queue = new();
        private readonly RemotingRepeats _repeats = new();

        public bool HasMessages => !_queue.IsEmpty;

        public int Count => _queue.Count;

        public void Enqueue(IActorRef receiver, Envelope envelope) => _queue.Enqueue(envelope);

        public bool TryDequeue(out Envelope envelope)
        {
            while (_queue.TryDequeue(out envelope))
            {
                if (Filter(envelope.Message) is { } kept)
                {
                    envelope = new Envelope(kept, envelope.Sender);
                    return true;
                }
            }

            return false;
        }

        // As with Akka.NET's own mailbox, what a stopped logger has left goes to standard output.
        public void CleanUp(IActorRef owner, IMessageQueue deadletters)
        {
            while (_queue.TryDequeue(out Envelope envelope))
            {
                system.Settings.StdoutLogger.Tell(envelope.Message, envelope.Sender);
            }
        }

        private object? Filter(object message)
        {
            if (message is not LogEvent logEvent
                || system.EventStream.LogLevel == LogLevel.DebugLevel
                || !RemotingRepeats.IsFromRemoting(logEvent.LogSource ?? ""))
            {
                return message;
            }

            try
            {
                return RemotingMessages.Restate(logEvent) is { } restated
                    && _repeats.IsDue(restated.LogSource, $"{restated.Message}", system.Scheduler.MonotonicClock)
                    ? restated
                    : null;
            }
            catch (FormatException)
            {
                // The logger reports a malformed message; a mailbox must not throw.
                return message;
            }
        }
    }
}
