using Akka.Configuration;
using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;
using HarmonyDB.Fixtures;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Faults.CrashImages;

/// <summary>Cuts the power after every disk operation while a data directory of 0.1.0 moves to version 2.</summary>
[Trait("Speed", "Slow")]
public sealed class MigrationCrashTests
{
    private const int MaxEnumeratedImages = 32;
    private const int DrawnImages = 12;

    private static readonly NodeSettings Settings = NodeSettings.From(ConfigurationFactory.ParseString(
        $"{ReleasedFiles.Settings}\nharmony.data-dir = {HoconPath.Quote(CrashImage.StoreFolder)}"));

    [Fact]
    public void Migration_PowerCutAfterAnyOperation_OpensWholeAtTheVersionOfItsLog()
    {
        var start = new CrashImage(
        [
            .. ReleasedArchive.Read("0.1.0")
                .Where(file => file.Path.StartsWith("data/", StringComparison.Ordinal))
                .Select(file => (Path: $"/{file.Path}", file.Bytes))
                .OrderBy(file => file.Path, StringComparer.Ordinal),
        ]);
        using SimulatedDisk original = start.ToDisk(seed: 1);
        var recording = new RecordingDisk(original, start);
        int durableFrom = Migrate(recording);

        var model = new DeviceModel(start);
        var seen = new HashSet<(int Stored, int Replayed)>();
        for (int prefix = 1; prefix <= recording.Events.Count; prefix++)
        {
            model.Apply(recording.Events[prefix - 1]);
            foreach (CrashImage image in CrashRunner.Images(model, prefix, MaxEnumeratedImages, DrawnImages))
            {
                using SimulatedDisk disk = image.ToDisk(seed: 1);
                using NodeFiles files = DirectoryOpener.Open(Settings, disk, Guid.NewGuid);
                int stored = files.Keyspace.ClusterVersion;
                int logged = files.Restore(Settings.Self).Configuration!.Version;
                Replay(files);

                Assert.Equal(logged, files.Keyspace.ClusterVersion);
                Assert.True(prefix < durableFrom || logged == ClusterVersion.V2, $"Lost after operation {prefix}.");
                ReleasedFiles.AssertWhole(files.Store, ReleasedFiles.LastRevision);
                seen.Add((stored, logged));
            }
        }

        Assert.Equal([(1, 1), (1, 2), (2, 2)], seen.Order());
    }

    // Returns the number of disk operations after which the new version is durable in the log.
    private static int Migrate(RecordingDisk disk)
    {
        using NodeFiles files = DirectoryOpener.Open(Settings, disk, Guid.NewGuid);
        byte[] raised = files.Restore(Settings.Self).Configuration!.WithVersion(ClusterVersion.V2).ToPayload();
        var entry = new LogEntry(
            files.Log.LastIndex + 1, files.Log.HardState.Term, (byte)EntryKind.Configuration, raised);
        files.Log.Append(null, [entry]);
        files.Log.Flush();
        int durableFrom = disk.Events.Count;
        Replay(files);
        files.Close();
        return durableFrom;
    }

    private static void Replay(NodeFiles files)
    {
        var entries = new List<LogEntry>();
        if (files.Keyspace.AppliedIndex < files.Log.LastIndex)
        {
            files.Log.Read(files.Keyspace.AppliedIndex + 1, files.Log.LastIndex + 1, long.MaxValue, entries);
        }

        var applier = new EntryApplier(files.Keyspace);
        applier.Add(new ApplyEffect(entries.ConvertAll(
            entry =>
                new Entry(new LogIndex(entry.Index), new Term(entry.Term), (EntryKind)entry.Kind, entry.Payload))));
        while (applier.AnyWaiting)
        {
            applier.ApplyWaiting(out _);
        }
    }
}
