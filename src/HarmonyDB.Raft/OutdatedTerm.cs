using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Raft;

/// <summary>
/// Responds to requests from an old term (Raft paper, section 5.1). The sender needs only the current term: it adopts
/// it and, if it leads, steps down, so that a member whose term has run ahead is not excluded forever (R29). Responses
/// from an old term are ignored.
/// </summary>
internal static class OutdatedTerm
{
    /// <summary>Sends the current term to the sender, if the message is a request.</summary>
    public static void Answer(RaftMessage message, RaftNode node)
    {
        switch (message)
        {
            case RequestVote:
                node.Outbox.SendAfterFlush(new RequestVoteResponse(node.Id, message.From, node.Term, false));
                break;
            case AppendEntries append:
                node.Outbox.SendAfterFlush(new AppendEntriesResponse(
                    node.Id, message.From, node.Term, false, append.PrevLogIndex, LogIndex.Zero, Term.Zero));
                break;
            case InstallSnapshot install:
                node.Outbox.SendAfterFlush(new AppendEntriesResponse(
                    node.Id, message.From, node.Term, false, install.Snapshot.Index, LogIndex.Zero, Term.Zero));
                break;
            case Heartbeat:
                node.Outbox.Send(new HeartbeatResponse(node.Id, message.From, node.Term, 0));
                break;
            case ReadIndexRequest read:
                node.Outbox.Send(
                    new ReadIndexResponse(node.Id, message.From, node.Term, read.RequestId, LogIndex.Zero, true));
                break;
        }
    }
}
