using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Streams;
using Xunit;

namespace HarmonyDB.Faults.CrashImages;

/// <summary>
/// Cuts the power after every disk operation while the streams' index is deferred, merged and swept, and while events
/// are split and repacked.
/// </summary>
[Trait("Speed", "Slow")]
public sealed class StreamCrashTests
{
    private const string StorePath = $"{CrashImage.StoreFolder}/store.hdb";
    private const int Entries = 240;
    private const int EntriesPerCheckpoint = 17;
    private const int Streams = 7;
    private const int UpgradeIndex = 100;

    [Fact]
    public void PowerCutAfterAnyOperation_ReplaysToTheSameHash_AndLosesNoEvent()
    {
        var start = new CrashImage([]);
        using SimulatedDisk original = start.ToDisk(seed: 1);
        var recording = new RecordingDisk(original, start);
        (ulong Hash, string Events) expected = Replay(recording, checkpoints: true, out _);

        var model = new DeviceModel(start);
        var merging = new HashSet<bool>();
        for (int prefix = 1; prefix <= recording.Events.Count; prefix++)
        {
            model.Apply(recording.Events[prefix - 1]);
            foreach (CrashImage image in CrashRunner.Images(model, prefix, 4, 2))
            {
                using SimulatedDisk disk = image.ToDisk(seed: 1);
                Assert.Equal(expected, Replay(disk, checkpoints: false, out bool wasMerging));
                merging.Add(wasMerging);
            }
        }

        Assert.Equal([false, true], merging.Order());
    }

    // Applies the entries that the store lacks, and returns its hash and the events of each stream.
    private static (ulong Hash, string Events) Replay(Disk disk, bool checkpoints, out bool wasMerging)
    {
        using var store = Store.Open(StorePath, new StoreOptions { Disk = disk });
        using (ReadTransaction found = store.BeginRead())
        {
            wasMerging = new TreeView(found, StreamLayout.NameOf(StreamTree.Journals)).TryGet([0], out var record)
                && JournalRecord.Read(record).Deferral is { IsMerging: true };
        }

        var keyspace = new KeyspaceStateMachine(store);
        for (ulong index = keyspace.AppliedIndex + 1; index <= Entries; index++)
        {
            Apply(keyspace, index);
            if (checkpoints && index % EntriesPerCheckpoint == 0)
            {
                store.Checkpoint();
                for (RepackPosition at = default; !at.IsEnd;)
                {
                    at = Repacker.Step(store, at);
                }
            }
        }

        using ReadTransaction read = store.BeginRead();
        IEnumerable<long> positions = Enumerable.Range(0, Streams)
            .Select(stream => new StreamQuery
            {
                Of = StreamQuery.Types.Kind.EventsOfStream,
                Name = ByteString.CopyFromUtf8($"{stream}"),
                Through = long.MaxValue,
                Limit = long.MaxValue,
            })
            .SelectMany(query =>
                StreamEncoding.Decode(StreamPageReader.Read(read, query, keyspace.DeferredIndex).Data.Memory))
            .Select(stored => stored.Position);
        return (KeyspaceReader.ComputeHash(read).Value, string.Join(' ', positions));
    }

    private static void Apply(KeyspaceStateMachine keyspace, ulong index)
    {
        using ApplyBatch batch = keyspace.BeginApply();
        if (index is 1 or UpgradeIndex)
        {
            NodeIdentity self = new("n1", "127.0.0.1:4053", [], Guid.Empty, 0, 0)
            {
                SupportedVersion = index == 1 ? ClusterVersion.V3 : ClusterVersion.V5,
            };
            batch.ApplyConfiguration(index, ClusterConfiguration.Initial(7, [self]).ToPayload());
        }
        else
        {
            batch.Apply(index, new CommandBatch { Commands = { CommandOf((long)index) } }.ToByteArray());
        }

        batch.Commit();
    }

    private static Command CommandOf(long number)
    {
        var command = new StreamCommand { Stream = ByteString.CopyFromUtf8($"{number % Streams}") };
        if (number % 31 == 0)
        {
            command.DeleteThrough = number - 10;
        }
        else
        {
            command.Append = new SequenceRange { First = number, Last = number };
            var next = new StreamEvent(number, new byte[number % 16 == 0 ? 1_500 : 100]);
            command.Data = ByteString.CopyFrom(StreamEncoding.Encode([next], command.Append).Span);
        }

        return new Command { Stream = command };
    }
}
