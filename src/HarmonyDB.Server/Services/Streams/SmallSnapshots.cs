using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Journal;
using HarmonyDB.Server.Rpc;
using static HarmonyDB.Server.Journal.SmallSnapshotsResponse.Types;

namespace HarmonyDB.Server.Services;

/// <summary>Loads the snapshots of many streams for one response, behind one read barrier.</summary>
internal static class SmallSnapshots
{
    private const int MaxSnapshotsPerStream = 32;

    public static async Task<SmallSnapshotsResponse> LoadAsync(
        IEventStreams streams, IReadOnlyList<string> names, CancellationToken token)
    {
        if (names.Count > JournalMethods.MaxSnapshotStreams)
        {
            throw new GrpcStatusException(
                GrpcStatusCode.InvalidArgument, $"harmonydb: name at most {JournalMethods.MaxSnapshotStreams} streams");
        }

        streams = new SharedBarrier().Share(streams);
        var response = new SmallSnapshotsResponse();
        long room = JournalMethods.MaxSmallSnapshotBytes;
        foreach (string name in names)
        {
            OfStream loaded = await LoadAsync(streams, name, room, token);
            room -= loaded.Snapshots.Sum(snapshot => snapshot.Size);
            response.Streams.Add(loaded);
        }

        return response;
    }

    private static async Task<OfStream> LoadAsync(
        IEventStreams streams, string name, long room, CancellationToken token)
    {
        List<SnapshotInfo> listed =
            await streams.ListSnapshotsAsync(name, new(), token).Take(MaxSnapshotsPerStream + 1).ToListAsync(token);
        if (listed.Count > MaxSnapshotsPerStream || listed.Sum(snapshot => snapshot.Bytes) > room)
        {
            return new OfStream();
        }

        var loaded = new OfStream { Complete = true };
        foreach ((long number, _, long bytes) in listed)
        {
            var exactly = new SnapshotCriteria { MinSequenceNumber = number, MaxSequenceNumber = number };

            // It may have been deleted or replaced since the listing.
            if (await streams.LoadSnapshotAsync(name, exactly, token) is not { } found || found.Data.Length != bytes)
            {
                return new OfStream();
            }

            loaded.Snapshots.Add(new Snapshot
            {
                SequenceNumber = number,
                Timestamp = found.Timestamp,
                Size = bytes,
                Data = UnsafeByteOperations.UnsafeWrap(found.Data),
            });
        }

        return loaded;
    }
}
