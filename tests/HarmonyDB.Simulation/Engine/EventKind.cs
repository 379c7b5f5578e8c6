namespace HarmonyDB.Simulation;

/// <summary>What happens at a moment of simulated time. Also the kinds of trace lines.</summary>
internal enum EventKind
{
    /// <summary>A node starts, for the first time or again.</summary>
    Start,

    /// <summary>A node's replica wants to look at the clock.</summary>
    Timer,

    /// <summary>A message reaches a node.</summary>
    Deliver,

    /// <summary>A node's log has completed its last operation.</summary>
    LogDone,

    /// <summary>A node's store applies what waits.</summary>
    Apply,

    /// <summary>The checkpoint interval of a node's store has passed.</summary>
    Checkpoint,

    /// <summary>A reader of a node's store comes or goes.</summary>
    Reader,

    /// <summary>A node has written or read a part of a snapshot, or checked one.</summary>
    SnapshotDone,

    /// <summary>A node's log looks whether there is space on the disk again.</summary>
    LogSpace,

    /// <summary>A node's store looks whether there is space on the disk again.</summary>
    StoreSpace,

    /// <summary>A node hands gathered requests to its broker.</summary>
    HandOver,

    /// <summary>A node's broker checks its deadlines.</summary>
    BrokerTick,

    /// <summary>A node's broker learns whether there is space for a batch.</summary>
    SpaceChecked,

    /// <summary>A broker's batch or ReadIndex request reaches its replica.</summary>
    Request,

    /// <summary>A node gossips with the other members of its Akka.Cluster.</summary>
    Gossip,

    /// <summary>A paused node resumes.</summary>
    Wake,

    /// <summary>Clients begin operations.</summary>
    Arrival,

    /// <summary>Clients turn to another node with what was refused.</summary>
    Retry,

    /// <summary>Clients give up what is past its deadline.</summary>
    Expire,

    /// <summary>The next fault begins.</summary>
    NextFault,

    /// <summary>A fault takes its next step, or ends.</summary>
    FaultStep,

    /// <summary>Trace only: a message was lost.</summary>
    Lost,

    /// <summary>Trace only: a node went down.</summary>
    Down,

    /// <summary>Trace only: a node leads.</summary>
    Elected,

    /// <summary>Trace only: an operation has its response.</summary>
    Answered,

    /// <summary>Trace only: a line of text.</summary>
    Note,
}
