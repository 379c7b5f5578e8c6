using Google.Protobuf;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Housekeeping;

/// <summary>Decides when a leader drops uploads whose sender has gone, and frees the space of streams. Pure.</summary>
/// <param name="uploadTimeout">How long an upload may be without a new chunk.</param>
internal sealed class StreamUpkeep(TimeSpan uploadTimeout)
{
    // For each open upload, as the command that would drop it: when it was first seen with its number of chunks.
    private Dictionary<StreamCommand, TimeSpan> _unchangedSince = [];

    // The applied index at which there was neither an upload nor anything to sweep.
    private ulong? _idleAt;

    /// <summary>One step of freeing space.</summary>
    public static Command Sweep => new() { Stream = new StreamCommand { Sweep = true } };

    /// <summary>
    /// The commands that are due. Every member calls it, so that a new leader knows the uploads' ages.
    /// </summary>
    public List<Command> Due(TimeSpan now, ReadTransaction snapshot)
    {
        if (snapshot.Mark == _idleAt)
        {
            return [];
        }

        Dictionary<StreamCommand, TimeSpan> open = [];
        if (snapshot.TryOpenTree(StreamLayout.NameOf(StreamTree.Uploads), out TreeReader uploads))
        {
            foreach (KeyRange.Entry upload in uploads.Prefix([]))
            {
                ReadOnlySpan<byte> journal = StreamKey.JournalOf(upload.Key);
                new StreamKey(journal).TryReadNext(upload.Key, out long id);
                var abandon = new StreamCommand
                {
                    Journal = ByteString.CopyFrom(journal),
                    Upload = id,
                    Abandon = UploadRecord.Read(upload.Value).Chunks,
                };
                open[abandon] = _unchangedSince.GetValueOrDefault(abandon, now);
            }
        }

        _unchangedSince = open;
        List<Command> due =
            [.. open.Where(u => now - u.Value >= uploadTimeout).Take(16).Select(u => new Command { Stream = u.Key })];
        if (due.Count > 0 || !new TreeView(snapshot, StreamLayout.NameOf(StreamTree.Garbage)).IsEmpty
            || HoldRecord.AnyIsPassed(snapshot))
        {
            due.Add(Sweep);
        }

        _idleAt = open.Count + due.Count == 0 ? snapshot.Mark : null;
        return due;
    }
}
