using HarmonyDB.DataFolder;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using Xunit;
using static HarmonyDB.Tests.DataFolder.FolderFixture;

namespace HarmonyDB.Tests.DataFolder;

public sealed class SoleVoterTests
{
    [Fact]
    public void W4_Open_LogOfTheOnlyVoterIsDamaged_IsRefusedAlthoughThereIsALearner()
    {
        using SimulatedDisk disk = Member(lastIndex: 2);
        using (NodeFiles files = Open(disk))
        {
            ClusterConfiguration alone = ClusterConfiguration.Parse(ConfigurationPayload(files.Identity.BirthId));
            files.Log.Append(null,
            [
                new LogEntry(
                    3, 1, (byte)EntryKind.Configuration,
                    alone.WithLearner("127.0.0.1:4063", wantsVote: false).ToPayload()),
            ]);
            files.Log.Flush();
            using (ApplyBatch batch = Apply(files, 3))
            {
                batch.Commit();
            }

            files.Close();
        }

        // The last entry, in front of the mark of the clean close.
        disk.FlipBits(Segments(disk)[0], Array.FindLastIndex(Read(disk, Segments(disk)[0]), b => b != 0) - 50, 0x10);
        string refusal = Assert.Throws<DataFolderException>(() => Open(disk)).Message;
        Assert.Contains("No other member is a voter", refusal, StringComparison.Ordinal);
        Assert.False(disk.DirectoryExists(DataDirectory + "/quarantine"));
    }
}
