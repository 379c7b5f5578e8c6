using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using HarmonyDB.Messages;

namespace HarmonyDB.Requests;

/// <summary>A command that waits for its answer.</summary>
/// <param name="Command">What is to be done.</param>
/// <param name="CommandBytes">Its size, without a session.</param>
/// <param name="Requester">Whom to tell; null for the registration of this node's own session.</param>
/// <param name="Deadline">When it gives up.</param>
internal sealed record PendingCommand(Command Command, int CommandBytes, IActorRef? Requester, TimeSpan Deadline)
{
    // What a session's id, a sequence and the protobuf around them add at most.
    private const int SessionBytesMaximum = 40;

    /// <summary>Whether it registers this node's session: no client has asked for it.</summary>
    [MemberNotNullWhen(false, nameof(Requester))]
    public bool IsRegistration => Requester is null;

    /// <summary>What the command takes in a batch.</summary>
    public int Bytes => CommandBytes + (UsesSession ? SessionBytesMaximum : 0);

    /// <summary>Whether it is to be a request of the session: handed over again until its deadline, and carried out once.</summary>
    public bool UsesSession { get; init; }

    /// <summary>When it came, on the monotonic clock.</summary>
    public TimeSpan ArrivedAt { get; init; }

    /// <summary>Its number among all that came, by which those that wait are ordered; 0 for the registration, which goes before them.</summary>
    public long ArrivalNumber { get; set; }

    /// <summary>The activity that it belongs to, if somebody records it.</summary>
    public Activity? Activity { get; init; }

    /// <summary>How often it was handed to a leader that may have taken it.</summary>
    public int HandedOver { get; set; }

    /// <summary>Whether it gets a batch of its own: a leader refused one that it was in because of a command, which may be this one.</summary>
    public bool TravelsAlone { get; set; }

    /// <summary>Whether it was answered: it may be on its way more than once, and the first answer counts.</summary>
    public bool IsDone { get; set; }

    /// <summary>Whether it may be handed over again although it may have been carried out. A session that was registered twice is one that nobody uses, and expires.</summary>
    public bool IsSafeToRepeat => Command.Session is not null || IsRegistration;
}
