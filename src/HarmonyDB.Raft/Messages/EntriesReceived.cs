namespace HarmonyDB.Raft.Messages;

/// <summary>A holder's receipt: its readers know of the entries up to an index. It asserts nothing durable.</summary>
internal sealed record EntriesReceived(MemberId From, MemberId To, Term Term, LogIndex Index)
    : RaftMessage(From, To, Term);
