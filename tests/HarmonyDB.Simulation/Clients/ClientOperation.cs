using System.Buffers.Binary;
using Google.Protobuf;
using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Simulation;

/// <summary>
/// What a client asks for. <see cref="Swap"/> and <see cref="Take"/> also say what was there before: they compare
/// history with state.
/// </summary>
internal enum OperationKind
{
    /// <summary>A linearizable read of a key.</summary>
    Get,

    /// <summary>Sets a key.</summary>
    Put,

    /// <summary>Deletes a key, and learns whether it was there.</summary>
    Delete,

    /// <summary>Sets a key, and learns what was there.</summary>
    Swap,

    /// <summary>Deletes a key, and learns what was there.</summary>
    Take,
}

/// <summary>What a client knows of an operation.</summary>
internal enum OperationOutcome
{
    /// <summary>No response yet.</summary>
    Pending,

    /// <summary>It happened, between its begin and its end.</summary>
    Done,

    /// <summary>It may have happened, or may yet happen, once, or never.</summary>
    Unknown,

    /// <summary>It did not happen and never will.</summary>
    NotTaken,
}

/// <summary>One operation of one client, from its begin to what became of it.</summary>
internal sealed class ClientOperation
{
    /// <summary>The observed value of an operation that observed nothing.</summary>
    public const long SawNothing = -1;

    /// <summary>The observed value of an operation that learned only that the key existed.</summary>
    public const long SawSomething = -2;

    /// <summary>
    /// Counts from 1; a value that it writes begins with it, so that no two operations write the same.
    /// </summary>
    public required int Id { get; init; }

    /// <summary>What it does.</summary>
    public required OperationKind Kind { get; init; }

    /// <summary>Number of the key.</summary>
    public required int Key { get; init; }

    /// <summary>When the client asked.</summary>
    public required long Begin { get; init; }

    /// <summary>When the client gives up.</summary>
    public long Deadline { get; set; }

    /// <summary>Whether it is a write of its node's session, which the broker may send more than once.</summary>
    public bool UsesSession { get; init; }

    /// <summary>Whether it waits at a node that knows no leader, instead of trying another.</summary>
    public bool WaitsForLeader { get; init; }

    /// <summary>When the client had its response; the end of time for an unknown outcome.</summary>
    public long End { get; set; } = long.MaxValue;

    /// <summary>What became of it.</summary>
    public OperationOutcome Outcome { get; set; }

    /// <summary>Whether a broker got this write, and has not reported that nothing was written.</summary>
    public bool HandedOver { get; set; }

    /// <summary>For a read, the last entry that its store had applied.</summary>
    public LogIndex Index { get; set; }

    /// <summary>The revision in the response.</summary>
    public long Revision { get; set; }

    /// <summary>What the response said was there: the id of the operation that wrote it, 0 for no key.</summary>
    public long Saw { get; set; } = SawNothing;

    /// <summary>Whether it changes the key.</summary>
    public bool Writes => Kind != OperationKind.Get;

    /// <summary>Whether it leaves the key without a value.</summary>
    public bool Deletes => Kind is OperationKind.Delete or OperationKind.Take;

    /// <summary>Whether it asks for what was there.</summary>
    public bool AsksForPrevious => Kind is OperationKind.Swap or OperationKind.Take;

    /// <summary>The operation that wrote a value.</summary>
    public static long WriterOf(ReadOnlySpan<byte> value) => BinaryPrimitives.ReadInt64LittleEndian(value);

    /// <summary>The command of a write, with so many bytes after the id in its value.</summary>
    public Command ToCommand(ByteString key, int valueBytes)
    {
        if (Deletes)
        {
            return new() { DeleteRange = new DeleteRangeCommand { Key = key, PreviousKeyValues = AsksForPrevious } };
        }

        byte[] bytes = new byte[sizeof(long) + valueBytes];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, Id);
        ByteString value = UnsafeByteOperations.UnsafeWrap(bytes);
        return new() { Put = new PutCommand { Key = key, Value = value, PreviousKeyValue = AsksForPrevious } };
    }

    /// <summary>What the result of a write says was there, as for <see cref="Saw"/>.</summary>
    public long SeenIn(CommandResult result) =>
        AsksForPrevious ? (result.Previous.Count == 0 ? 0 : WriterOf(result.Previous[0].Value.Span))
        : Deletes ? (result.Deleted == 0 ? 0 : SawSomething)
        : SawNothing;

    /// <inheritdoc/>
    public override string ToString() => $"{Kind} {Id} of key {Key}: {Outcome}, revision {Revision}, saw {Saw}";
}
