using System.Buffers;
using Google.Protobuf;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Mvcc;
using HarmonyDB.Server.Services;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>Large responses of watches: what is written, and what they may take together.</summary>
public sealed class LargeResponsesTests
{
    private const int ValueBytes = 200_000;

    // More than the rest of a few responses takes.
    private const int OverheadBytes = 10_000;

    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(20);

    private TaskCompletionSource _isTaken = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Fact]
    public void Pieces_InARow_AreTheResponse()
    {
        var small = new KeyValue
        {
            Key = ByteString.CopyFromUtf8("small"),
            Value = ByteString.CopyFromUtf8("value"),
            Version = 1,
        };
        var large = new KeyValue
        {
            Key = ByteString.CopyFromUtf8("large"),
            Value = Value(1),
            CreateRevision = 2,
            ModRevision = 300,
            Version = 4,
            Lease = 5,
        };
        var response =
            new WatchResponse { Header = new ResponseHeader { Revision = 300 }, WatchId = 6, Fragment = true };
        response.Events.Add(new Event { Kv = small });
        response.Events.Add(new Event { Kv = large, PrevKv = new KeyValue(large) { Value = Value(2) } });
        response.Events.Add(new Event { Kv = large, PrevKv = small });
        response.Events.Add(Enumerable.Repeat(new Event { Kv = small }, 5_000));
        response.Events.Add(new Event
        {
            Type = Event.Types.EventType.Delete,
            Kv = new KeyValue { Key = large.Key, ModRevision = 301 },
            PrevKv = large,
        });

        var body = new ArrayBufferWriter<byte>();
        foreach (var piece in WatchPieces.Of(response, _ => { }))
        {
            var before = body.WrittenCount;
            piece(body);
            Assert.InRange(body.WrittenCount - before, 0, WatchPieces.PieceBytes + 20_000);
        }

        Assert.Equal(response.CalculateSize(), body.WrittenCount);
        Assert.Equal(response, WatchResponse.Parser.ParseFrom(body.WrittenSpan));
    }

    [Fact]
    public async Task S2_TooMuchTogether_WhoHasTakenNothingForLongestIsCutOff()
    {
        var responses = new LargeResponses((2 * ValueBytes) + OverheadBytes, TimeSpan.Zero);
        var isOver = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var reads = new StreamCaller(() => { });
        await using var doesNot = new StreamCaller(isOver.SetResult);
        var value = Value(1);
        List<Task> sent =
        [
            SendAsync(responses, reads, Put(value)),
            SendAsync(responses, doesNot, Put(value)),
            SendAsync(responses, doesNot, Put(Value(2))),
        ];
        reads.Take();
        Assert.False(doesNot.IsCutOff);

        // Also when it is the one that has more to take.
        sent.Add(SendAsync(responses, doesNot, Put(Value(3))));
        await isOver.Task.WaitAsync(WaitLimit);

        // There is room again at once, and for as much when all is taken.
        sent.Add(SendAsync(responses, reads, Put(Value(4))));
        Assert.False(reads.IsCutOff);
        _isTaken.SetResult();
        await Task.WhenAll(sent);
        _isTaken = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        sent = [SendAsync(responses, reads, Put(Value(5))), SendAsync(responses, reads, Put(Value(6)))];
        Assert.False(reads.IsCutOff);
        _isTaken.SetResult();
        await Task.WhenAll(sent);
    }

    [Fact]
    public async Task S2_TooMuchTogether_WhoHasOnlyWhatOthersHaveToo_GoesOn()
    {
        var responses = new LargeResponses((3 * ValueBytes) + OverheadBytes, TimeSpan.Zero);
        await using var first = new StreamCaller(() => { });
        await using var second = new StreamCaller(() => { });
        await using var last = new StreamCaller(() => { });
        var value = Value(1);
        List<Task> sent = [SendAsync(responses, first, Put(value)), SendAsync(responses, second, Put(value))];
        sent.AddRange(new byte[] { 2, 3, 4 }.Select(content => SendAsync(responses, last, Put(Value(content)))));
        Assert.Equal((false, false, true), (first.IsCutOff, second.IsCutOff, last.IsCutOff));
        _isTaken.SetResult();
        await Task.WhenAll(sent);
    }

    [Fact]
    public async Task S2_TooMuchTogether_AllRead_WhoComesLastIsCutOff()
    {
        var responses = new LargeResponses((2 * ValueBytes) + OverheadBytes, TimeSpan.FromDays(1));
        await using var first = new StreamCaller(() => { });
        await using var second = new StreamCaller(() => { });
        await using var last = new StreamCaller(() => { });
        List<Task> sent =
            [.. new[] { first, second, last }.Select((caller, i) => SendAsync(responses, caller, Put(Value((byte)i))))];
        Assert.Equal((false, false, true), (first.IsCutOff, second.IsCutOff, last.IsCutOff));
        _isTaken.SetResult();
        await Task.WhenAll(sent);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public async Task S2_SameValueForMany_CountsForEachWhoHasACopy(bool isCopied, bool isTooMuch)
    {
        var responses = new LargeResponses(4 * ValueBytes, TimeSpan.Zero);
        await using var first = new StreamCaller(() => { });
        await using var second = new StreamCaller(() => { });
        await using var last = new StreamCaller(() => { });
        var value = Value(1);
        List<Task> sent =
            [.. new[] { first, second, last }.Select(caller => SendAsync(responses, caller, Put(value), isCopied))];
        Assert.Equal((isTooMuch, false, false), (first.IsCutOff, second.IsCutOff, last.IsCutOff));
        _isTaken.SetResult();
        await Task.WhenAll(sent);
    }

    [Fact]
    public async Task S2_ManyDeletes_Count()
    {
        var responses = new LargeResponses(ValueBytes, TimeSpan.Zero);
        await using var caller = new StreamCaller(() => { });
        var deleted = new Event
        {
            Type = Event.Types.EventType.Delete,
            Kv = new KeyValue { Key = ByteString.CopyFromUtf8("key"), ModRevision = 2 },
        };
        var sent = SendAsync(
            responses, caller, new WatchResponse { Events = { Enumerable.Repeat(deleted, ValueBytes / 100) } });
        Assert.True(caller.IsCutOff);
        _isTaken.SetResult();
        await sent;
    }

    private static WatchResponse Put(ByteString value) =>
        new() { Events = { new Event { Kv = new KeyValue { Value = value } } } };

    private Task SendAsync(LargeResponses responses, StreamCaller caller, WatchResponse response, bool isCopied = false)
    {
        var taken = _isTaken.Task;
        return responses.CountAsync(response, caller, isCopied, () => new ValueTask(taken)).AsTask();
    }

    private static ByteString Value(byte content)
    {
        var bytes = new byte[ValueBytes];
        Array.Fill(bytes, content);
        return UnsafeByteOperations.UnsafeWrap(bytes);
    }
}
