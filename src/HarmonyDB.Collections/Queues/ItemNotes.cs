using System.Globalization;
using System.Text;

namespace HarmonyDB.Collections;

/// <summary>
/// Data about an item's attempts and its trace. It is stored in the middle of the item's receipt, the value under its
/// id. Releases before 0.6.0 read only the two ends of a receipt, so they ignore the notes, and drop them when they
/// rewrite the item.
/// </summary>
/// <param name="Holder">The node whose worker has claimed the item and reported no outcome yet; else empty.</param>
/// <param name="LostClaims">How many claims by workers have expired in a row without an outcome.</param>
/// <param name="TraceParent">The W3C context of the span that enqueued it; empty for none.</param>
/// <param name="TraceState">The vendors' part of that context.</param>
internal sealed record ItemNotes(
    string Holder = "", int LostClaims = 0, string TraceParent = "", string TraceState = "")
{
    public static readonly ItemNotes None = new();

    private const int EndBytes = QueueRecord.DueKeyBytes;
    private const string Delayed = "delayed";
    private const string Elsewhere = "elsewhere";

    /// <summary>
    /// The id of the worker that made the latest attempt (see <see cref="Roster"/>); empty if unknown.
    /// </summary>
    public string Worker { get; init; } = "";

    /// <summary>
    /// Whether the item was enqueued with a delay. The spans of its attempts then link to the sender's span, and are
    /// not its children.
    /// </summary>
    public bool IsDelayed { get; init; }

    /// <summary>Whether its handler has failed on two nodes.</summary>
    public bool HasFailedElsewhere { get; init; }

    public static ItemNotes Parse(ReadOnlySpan<byte> receipt) =>
        receipt.Length > 2 * EndBytes ? FromBytes(receipt[EndBytes..^EndBytes]) : None;

    public static ItemNotes FromBytes(ReadOnlySpan<byte> notes) => !notes.IsEmpty
        && Encoding.UTF8.GetString(notes).Split('\n') is [var holder, var lost, var parent, var state, .. var more]
        && int.TryParse(lost, CultureInfo.InvariantCulture, out int count)
            ? new(holder, count, parent, state)
            {
                Worker = more.FirstOrDefault(""),
                IsDelayed = more is [_, Delayed, ..],
                HasFailedElsewhere = more is [_, _, Elsewhere, ..],
            }
            : None;

    public byte[] ToBytes()
    {
        if (this == None)
        {
            return [];
        }

        string delayed = IsDelayed ? Delayed : "";
        string elsewhere = HasFailedElsewhere ? "\n" + Elsewhere : "";
        return Encoding.UTF8.GetBytes(string.Create(
            CultureInfo.InvariantCulture,
            $"{Holder}\n{LostClaims}\n{TraceParent}\n{TraceState}\n{Worker}\n{delayed}{elsewhere}"));
    }
}
