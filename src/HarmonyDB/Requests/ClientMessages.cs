using System.Diagnostics;
using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Requests;

/// <summary>To ClientActor: commit and apply a command. Answered with <see cref="CommandAnswer"/>.</summary>
internal sealed record SubmitCommand(Command Command, TimeSpan Timeout) : INoSerializationVerificationNeeded
{
    /// <summary>Whether it is a request of this node's session: tried again until its deadline when a leader falls, and carried out once.</summary>
    public bool UsesSession { get; init; }

    /// <summary>Where it is counted until ClientActor has taken it, and as how many bytes; null for nowhere.</summary>
    public (ClientMailbox Mailbox, int Bytes)? Counted { get; init; }

    /// <summary>The activity that it belongs to, if somebody records it.</summary>
    public Activity? Activity { get; init; }
}

/// <summary>What became of a command.</summary>
internal sealed record CommandAnswer(CommandResult? Result, HarmonyException? Failure) : INoSerializationVerificationNeeded;

/// <summary>To ClientActor: when this node has applied all that was committed before now. Answered with <see cref="ReadAnswer"/>.</summary>
internal sealed record SubmitRead(TimeSpan Timeout) : INoSerializationVerificationNeeded
{
    /// <summary>Where it is counted until ClientActor has taken it; null for nowhere.</summary>
    public ClientMailbox? Counted { get; init; }
}

/// <summary>The read may proceed, or why not.</summary>
internal sealed record ReadAnswer(HarmonyException? Failure) : INoSerializationVerificationNeeded;

/// <summary>From RaftActor to ClientActor: who leads.</summary>
internal sealed record LeaderKnown(bool IsSelf, string? Address, Term Term) : INoSerializationVerificationNeeded;
