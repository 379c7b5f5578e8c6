using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>Etcd's Maintenance service in front of the database: hashes, a shorter file, snapshots.</summary>
public sealed class MaintenanceServiceTests : ServerFixture
{
    [Fact]
    public async Task Hash_OfTheDatabase_IsFoldedToEtcdsField()
    {
        Assert.Equal(2u, (await Client.HashAsync(Server.Url)).Hash);
        var answer = await Client.HashKVAsync(Server.Url, new HashKVRequest { Revision = 9 });
        Assert.Equal((4u, 9L, 1L), (answer.Hash, answer.HashRevision, answer.CompactRevision));
        Assert.Equal(1, (await Client.HashKVAsync(Server.Url, new HashKVRequest { Revision = -3 })).HashRevision);
    }

    [Fact]
    public async Task HashKV_CompactedRevision_IsRefusedInEtcdsWords()
    {
        Database.Failure = new CompactedRevisionException(2, 5);
        var refused = await Assert.ThrowsAsync<EtcdException>(
            () => Client.HashKVAsync(Server.Url, new HashKVRequest { Revision = 2 }));
        Assert.Equal(
            (GrpcStatusCode.OutOfRange, "etcdserver: mvcc: required revision has been compacted"),
            (refused.StatusCode, refused.Detail));
    }

    [Fact]
    public async Task Defragment_FullDisk_IsRefused()
    {
        Assert.Equal(7ul, (await Client.DefragmentAsync(Server.Url)).Header.MemberId);
        Database.Failure = new DiskSpaceException("full");
        Assert.Equal(
            GrpcStatusCode.ResourceExhausted,
            (await Assert.ThrowsAsync<EtcdException>(() => Client.DefragmentAsync(Server.Url))).StatusCode);
    }

    [Fact]
    public async Task DefragmentAndHashKV_TakeLongerThanOtherCallsMay_AreWaitedFor()
    {
        var done = new TaskCompletionSource();
        Database.Maintenance = done.Task;
        var hurried = Client.WithTimeout(TimeSpan.FromMilliseconds(200));
        var defragment = hurried.DefragmentAsync(Server.Url);
        var hash = hurried.HashKVAsync(Server.Url, new HashKVRequest { Revision = 9 });

        // It begins after the others, so that their time is over when its own is.
        Database.Wait = token => Task.Delay(Timeout.Infinite, token);
        await Assert.ThrowsAsync<EtcdException>(
            () => hurried.RangeAsync(new Etcd.RangeRequest { Key = Google.Protobuf.ByteString.CopyFromUtf8("a") }));
        done.SetResult();
        Assert.Equal(7ul, (await defragment).Header.MemberId);
        Assert.Equal(9, (await hash).HashRevision);
    }

    [Fact]
    public async Task Snapshot_Parts_ComeInOrderAndTheLastHasNothingBehindIt()
    {
        var header = new HarmonyDB.Client.ResponseHeader(1, 7, 4, 2);
        Database.Snapshot.Add(new SnapshotPart(header, new byte[] { 1, 2 }, 4));
        Database.Snapshot.Add(new SnapshotPart(header, new byte[] { 3, 4, 5 }, 0));
        var parts = new List<SnapshotResponse>();
        await foreach (var part in Client.SnapshotAsync(Server.Url))
        {
            parts.Add(part);
        }

        Assert.Equal([1, 2, 3, 4, 5], parts.SelectMany(part => part.Blob.ToByteArray()));
        Assert.Equal([4ul, 0ul], parts.Select(part => part.RemainingBytes));
        Assert.All(parts, part => Assert.Equal((4L, "3.5.0"), (part.Header.Revision, part.Version)));
    }

    [Fact]
    public async Task Status_HasEveryFieldThatThereIsAValueFor()
    {
        var status = await Client.StatusAsync(Server.Url);
        Assert.Equal(
            ("3.5.30", "3.5.0", 8192L, 4096L),
            (status.Version, status.StorageVersion, status.DbSize, status.DbSizeInUse));
        Assert.Equal(
            (7ul, 12ul, 10ul, 3ul), (status.Leader, status.RaftIndex, status.RaftAppliedIndex, status.RaftTerm));
        Assert.False(status.DowngradeInfo.Enabled);
        Assert.Equal(0, status.DbSizeQuota);
    }
}
