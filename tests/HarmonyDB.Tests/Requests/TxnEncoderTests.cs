using System.Text;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Requests;
using Xunit;

namespace HarmonyDB.Tests.Requests;

public sealed class TxnEncoderTests
{
    private const int Seed = 1;
    private const int MaxBytes = 1 << 20;

    private readonly Random _random = new(Seed);
    private int _key;

    [Theory]
    [InlineData("k")]
    [InlineData("/harmony/collections/mail/q/")]
    public void Request_IsLeftToProtobuf_OrHasItsBytesAndItsLimits(string prefix)
    {
        int taken = 0;
        int keyBytes = NextKey(prefix).Length;
        for (int i = 0; i < 300; i++)
        {
            TxnRequest request = i % 2 == 0 ? NextTxn(prefix, 3) : new() { Success = [NextTxn(prefix, 3)] };
            TxnCommand expected = request.ToCommand();
            int operations = TxnRules.Operations(expected);
            Assert.Null(TxnEncoder.TryEncode(request, keyBytes, operations - 1, MaxBytes));
            Assert.Null(TxnEncoder.TryEncode(request, keyBytes - 1, operations, MaxBytes));
            if (TxnEncoder.TryEncode(request, keyBytes, operations, MaxBytes) is { } encoded)
            {
                Assert.True(expected.ToByteString() == encoded.ToByteString(), $"Request {i} of seed {Seed} differs.");
                Assert.Equal(Judge(expected), Judge(encoded));
                taken++;
            }
        }

        Assert.InRange(taken, 50, 250);
    }

    // All that a node asks about a command before it is in a batch.
    private static object Judge(TxnCommand txn)
    {
        var command = new Command { Txn = txn };
        return (command.CalculateSize(), TxnRules.Writes(txn), TxnRules.Problem(txn), TxnWrites.AnyTwice(txn),
            TxnRules.InvalidKey(txn, MaxBytes), CommandSpace.AddsData(command), CommandSpace.ClassOf(command),
            ClusterVersion.RequiredBy(command));
    }

    private bool IsRare() => _random.Next(600) == 0;

    private long NextNumber() => IsRare() ? -1 : _random.NextInt64() >> _random.Next(64);

    private byte[] NextKey(string prefix) =>
        IsRare() ? [] : Encoding.UTF8.GetBytes($"{prefix}{(IsRare() ? _key : ++_key):d8}");

    private TxnRequest NextTxn(string prefix, int levels) => new()
    {
        Compares = [.. Enumerable.Range(0, _random.Next(levels == 3 ? 100 : 3)).Select(_ => NextCompare(prefix))],
        Success = [.. Enumerable.Range(0, _random.Next(20)).Select(_ => NextOperation(prefix, levels))],
        Failure = _random.Next(100) == 0 ? [NextOperation(prefix, 1)] : [],
    };

    private TxnCompare NextCompare(string prefix)
    {
        var result = (TxnCompareResult)(IsRare() ? 4 : _random.Next(4));
        return _random.Next(3) switch
        {
            0 => TxnCompare.Version(NextKey(prefix), result, NextNumber()),
            1 => TxnCompare.Value(NextKey(prefix), result, new byte[_random.Next(3)]),
            _ => TxnCompare.Lease(NextKey(prefix), result, NextNumber()) with { RangeEnd = NextKey(prefix) },
        };
    }

    private TxnOperation NextOperation(string prefix, int levels) => _random.Next(8) switch
    {
        _ when IsRare() => new RangeRequest(NextKey(prefix)),
        0 when levels > 1 => NextTxn(prefix, levels - 1),
        1 or 2 => new DeleteRangeRequest(NextKey(prefix), new byte[IsRare() ? 1 : 0]) { PreviousKeyValues = IsRare() },
        _ => new PutRequest(NextKey(prefix), new byte[_random.Next(200)])
        {
            Lease = NextNumber(),
            PreviousKeyValue = IsRare(),
            IgnoreValue = IsRare(),
            IgnoreLease = IsRare(),
        },
    };
}
