using HarmonyDB.Messages;
using HarmonyDB.RemoteAccess;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>The first batches of a stream that a proxy may end for its size.</summary>
public sealed class BatchSenderTests
{
    private readonly BatchSender _sender;
    private int _sent;

    public BatchSenderTests() => _sender = new(pacedBytes: 500_000, request => _sent += request.Batch is null ? 0 : 1);

    [Fact]
    public void SmallBatches_DoNotWaitForEachOther()
    {
        Add(count: 100, bytes: 200);

        Assert.Equal(100, _sent);
    }

    [Fact]
    public void LargeBatches_WaitForOutcomes_UntilEnoughHaveOne()
    {
        Add(count: 20, bytes: 100_000);
        List<int> sent = [_sent];

        for (int outcome = 0; outcome < 5; outcome++)
        {
            _sender.Completed();
            sent.Add(_sent);
        }

        Assert.Equal([2, 3, 4, 5, 6, 20], sent);
    }

    [Fact]
    public void LostBatch_HoldsBackTheNext_ForThreeKeepAlives()
    {
        Add(count: 2, bytes: 300_000);
        _sender.Tick();
        _sender.Tick();
        Assert.Equal(1, _sent);

        _sender.Tick();

        Assert.Equal(2, _sent);
    }

    private void Add(int count, int bytes)
    {
        for (int i = 0; i < count; i++)
        {
            _sender.Add(new ForwardedBatch(1, (ulong)i, new byte[bytes]));
        }
    }
}
