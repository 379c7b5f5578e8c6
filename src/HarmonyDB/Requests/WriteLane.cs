using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Requests;

/// <summary>Writes of one lane keep their order. They overtake those of another only while that is held back.</summary>
internal enum WriteLane
{
    /// <summary>Users' writes, unless they are bulk.</summary>
    Ordinary,

    /// <summary>Large writes for which no order is promised.</summary>
    Bulk,

    /// <summary>Commands that keep the cluster running. They are never held back.</summary>
    Upkeep,
}

/// <summary>Assigns commands to lanes.</summary>
internal static class WriteLanes
{
    /// <summary>The lane of a write.</summary>
    public static WriteLane Of(SubmitCommand write) => write switch
    {
        { Command.Stream: { Upload: not 0 } or { SaveSnapshot: not null } or { Import: not null } } => WriteLane.Bulk,
        { IsFromNetwork: true, Bytes: >= WriteAdmission.LargeBytes } => WriteLane.Bulk,
        _ when OperationTable.IsPlainWrite(write.Command) || OperationTable.IsUserWrite(write.Command) =>
            WriteLane.Ordinary,
        _ => WriteLane.Upkeep,
    };
}
