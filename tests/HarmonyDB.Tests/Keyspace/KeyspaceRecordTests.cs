using System.Buffers.Binary;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Tests.Keyspace;

public sealed class KeyspaceRecordTests
{
    [Fact]
    public void StateRecord_Written_HasTheseBytesAndReadsBack()
    {
        var record = new byte[StateRecord.Bytes];
        var state = new KeyspaceState(42, new StateHash(7), 12, new HistoryKey(11, 3));
        StateRecord.Write(record, state);
        Assert.Equal(
            "04000000030000002a0000000000000007000000000000000c000000000000000b00000000000000",
            Convert.ToHexStringLower(record));
        Assert.Equal(state, StateRecord.Read(record));
        Assert.True(state.IsSweeping);
    }

    [Theory]
    [InlineData(0, 3)]
    [InlineData(0, (int)KeyspaceLayout.NewestFormat + 1)]
    [InlineData(8, 0)]
    [InlineData(24, 43)]
    [InlineData(24, -1)]
    [InlineData(32, 1)]
    [InlineData(32, 44)]
    public void StateRecord_WithANumberThatCannotBe_IsRefused(int offset, int number)
    {
        var record = new byte[StateRecord.Bytes];
        StateRecord.Write(record, new KeyspaceState(42, new StateHash(7), 12, new HistoryKey(11, 3)));
        if (offset == 0)
        {
            BinaryPrimitives.WriteInt32LittleEndian(record, number);
        }
        else
        {
            BinaryPrimitives.WriteInt64LittleEndian(record.AsSpan(offset), number);
        }

        Assert.Throws<KeyspaceCorruptException>(() => StateRecord.Read(record));
    }

    [Fact]
    public void StateRecord_OfAnotherLength_IsRefused()
    {
        var record = new byte[StateRecord.Bytes];
        StateRecord.Write(record, KeyspaceState.Initial);
        Assert.Equal(KeyspaceState.Initial, StateRecord.Read(record));
        Assert.Throws<KeyspaceCorruptException>(() => StateRecord.Read(record.AsSpan(..^1)));
        Assert.Throws<KeyspaceCorruptException>(() => StateRecord.Read([]));
    }

    [Theory]
    [InlineData(2, 2, 1, 0, 0u, "", "02000100")]
    [InlineData(300, 428, 3, 127, 0u, "ff", "ac028001037fff")]
    [InlineData(300, 428, 3, 127, 200u, "ff", "01c801ac028001037fff")]
    [InlineData(
        2, long.MaxValue, long.MaxValue, -1, 0u, "00", "02fdffffffffffffff7fffffffffffffffff7fffffffffffffffffff0100")]
    public void KeyRecord_Written_HasTheseBytesAndReadsBack(
        long create, long mod, long version, long lease, uint sub, string value, string expected)
    {
        var record = new KeyRecord(create, mod, version, lease, Convert.FromHexString(value), sub);
        var written = record.Write(new byte[record.StoredBytesMax]).ToArray();
        Assert.Equal(expected, Convert.ToHexStringLower(written));

        var read = KeyRecord.Read(written);
        Assert.Equal(
            (create, mod, version, lease, sub),
            (read.CreateRevision, read.ModRevision, read.Version, read.Lease, read.SubRevision));
        Assert.Equal(value, Convert.ToHexStringLower(read.Value));
    }

    [Theory]
    [InlineData("")]
    [InlineData("020001")]
    [InlineData("0200ff")]
    [InlineData("01000100")]
    [InlineData("010101000100")]
    [InlineData("01808080801002000100")]
    [InlineData("02000000")]
    [InlineData("02ffffffffffffffff7f0100")]
    public void KeyRecord_Damaged_Throws(string stored) =>
        Assert.Throws<KeyspaceCorruptException>(() => KeyRecord.Read(Convert.FromHexString(stored)));

    [Fact]
    public void EventRecord_Put_HasTheseBytesAndReadsBack()
    {
        var first = new byte[] { 0 };
        ReadOnlySpan<byte> rest = first;
        var predecessor = new Predecessor(new HistoryKey(43, 1), isDelete: false, SkipPointers.Read(ref rest));
        var buffer = new byte[EventRecord.StoredBytesMax(1, 100)];
        var at = new HistoryKey(300, 2);
        var length = EventRecord.WriteHead(buffer, at, isDelete: false, "k"u8, predecessor);
        length += predecessor.Pointers.WriteNext(buffer.AsSpan(length), at, predecessor.At);
        length += new KeyRecord(20, 300, 2, 0, "v"u8, 2).Write(buffer.AsSpan(length)).Length;
        Assert.Equal(
            "05016b810201" + "0102" + "0102" + "149802" + "0200" + "76",
            Convert.ToHexStringLower(buffer.AsSpan(0, length)));
        var read = EventRecord.Read(at, buffer.AsSpan(0, length));
        Assert.True(read.HasPredecessor);
        Assert.True(read.HasPrevious);
        Assert.False(read.IsDelete);
        Assert.Equal(new HistoryKey(43, 1), read.Predecessor);
        Assert.Equal(2UL, read.Pointers.Number);
        Assert.True(read.Key.SequenceEqual("k"u8));
        Assert.True(read.Record.Value.SequenceEqual("v"u8));
        Assert.Throws<KeyspaceCorruptException>(
            () => EventRecord.Read(new HistoryKey(300, 3), buffer.AsSpan(0, length)).Record.Version);
    }

    [Theory]
    [InlineData("")]
    [InlineData("00")]
    [InlineData("03016b00")]
    [InlineData("09016b0000")]
    [InlineData("02016b0000")]
    [InlineData("0a016b010000")]
    [InlineData("06006b010000")]
    [InlineData("06026b")]
    [InlineData("06016b0100")]
    [InlineData("06016b01000000")]
    [InlineData("06016b01000201")]
    [InlineData("06016b000200")]
    [InlineData("06016bac020000")]
    public void EventRecord_Damaged_Throws(string stored) =>
        Assert.Throws<KeyspaceCorruptException>(
            () => EventRecord.Read(new HistoryKey(300, 2), Convert.FromHexString(stored)));

    [Fact]
    public void KeyBytesMax_FitsEveryStoreAndAllThatSettingsAllow()
    {
        Assert.True(KeyspaceLayout.KeyBytesMax + KeyspaceLayout.LeaseIdBytes <= StoreLimits.MaxKeyBytes);
        Assert.True(
            ClusterVersion.MaxV1KeyBytes
                + KeyspaceLayout.LeaseIdBytes <= StoreLimits.MaxInlineKeyBytes(StoreLimits.PageBytesMinimum));
    }
}
