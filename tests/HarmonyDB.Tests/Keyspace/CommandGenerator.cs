using Google.Protobuf;
using Google.Protobuf.Collections;
using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Tests.Keyspace;

/// <summary>
/// Seeded commands and reads over few enough keys that they meet, with the bytes and ends that are easily got wrong.
/// </summary>
internal sealed class CommandGenerator(int seed, int usualValueBytes = 60)
{
    private static readonly byte[] KeyBytes = [0x00, 0x01, 0x61, 0x62, 0x7f, 0x80, 0xfe, 0xff];

    private readonly Random _random = new(seed);

    public Command Command()
    {
        var dice = _random.Next(100);
        if (dice < 6)
        {
            return LeaseCommand();
        }

        if (dice < 76)
        {
            return new Command
            {
                Put = new PutCommand
                {
                    Key = Key(),
                    Value = Value(),
                    Lease = _random.Next(4) == 0 ? Lease() : 0,
                    PreviousKeyValue = _random.Next(3) == 0,
                },
            };
        }

        // Mostly single keys and narrow ranges, so that the key space grows; now and then everything.
        var key = Key();
        var width = _random.Next(40);
        return new Command
        {
            DeleteRange = new DeleteRangeCommand
            {
                Key = width == 0 ? ByteString.CopyFrom(0) : key,
                RangeEnd = width switch
                {
                    0 => ByteString.CopyFrom(0),
                    < 25 => ByteString.Empty,
                    < 35 => ByteString.CopyFrom([.. key.Span, 0x80]),
                    _ => Key(),
                },
                PreviousKeyValues = _random.Next(3) == 0,
            },
        };
    }

    private Command LeaseCommand() => _random.Next(6) switch
    {
        0 => new Command { LeaseRevoke = new LeaseRevokeCommand { Id = Lease() } },
        < 3 => new Command
        {
            LeaseCheckpoint = new LeaseCheckpointCommand
            {
                Leases =
                {
                    new LeaseCheckpoint { Id = Lease(), Remaining = _random.Next(90) },
                    new LeaseCheckpoint { Id = Lease(), Remaining = 0 },
                },
            },
        },
        _ => new Command { LeaseGrant = new LeaseGrantCommand { Id = Lease(), TimeToLive = _random.Next(1, 100) } },
    };

    // Few, so that keys meet leases that are there and leases that are not; some with the highest bit.
    private long Lease() => _random.Next(1, 7) * (_random.Next(4) == 0 ? -1L : 1L);

    /// <summary>A transaction over the same keys, up to three deep.</summary>
    /// <param name="revision">Near which revisions are compared and read.</param>
    public TxnCommand Txn(long revision, int depth = 0)
    {
        while (true)
        {
            var txn = new TxnCommand();
            for (var i = _random.Next(3); i > 0; i--)
            {
                txn.Compares.Add(new CompareCommand
                {
                    Key = Key(),
                    RangeEnd = _random.Next(3) == 0 ? Key() : ByteString.Empty,
                    Target = (CompareCommand.Types.Target)_random.Next(5),
                    Result = (CompareCommand.Types.Result)_random.Next(4),
                    Number = _random.Next(2) == 0 ? _random.Next(3) : _random.NextInt64(revision + 1),
                    Value = Value(),
                });
            }

            Fill(txn.Success, revision, depth);
            Fill(txn.Failure, revision, depth);
            if (!TxnWrites.AnyTwice(txn, ClusterVersion.V1))
            {
                return txn;
            }
        }
    }

    private void Fill(RepeatedField<OperationCommand> branch, long revision, int depth)
    {
        for (var i = _random.Next(4); i > 0; i--)
        {
            var command = Command();
            branch.Add(_random.Next(4) switch
            {
                0 when depth < 2 => new OperationCommand { Txn = Txn(revision, depth + 1) },
                1 => new OperationCommand
                {
                    Range = new RangeCommand
                    {
                        Key = Key(),
                        RangeEnd = _random.Next(3) == 0 ? ByteString.Empty : Key(),
                        Limit = _random.Next(4),
                        Revision = _random.Next(3) == 0
                            ? Math.Max(1, revision - _random.Next(20) + _random.Next(2))
                            : 0,
                        SortOrder = _random.Next(3),
                        SortTarget = _random.Next(5),
                        KeysOnly = _random.Next(4) == 0,
                        CountOnly = _random.Next(6) == 0,
                    },
                },
                _ when command.Put is { } put => new OperationCommand { Put = Keeping(put) },
                _ when command.DeleteRange is { } delete => new OperationCommand { DeleteRange = delete },
                _ => new OperationCommand { Put = new PutCommand { Key = Key(), Value = Value() } },
            });
        }
    }

    private PutCommand Keeping(PutCommand put)
    {
        if (_random.Next(10) == 0)
        {
            (put.IgnoreValue, put.Value) = (true, ByteString.Empty);
        }

        if (_random.Next(10) == 0)
        {
            (put.IgnoreLease, put.Lease) = (true, 0);
        }

        return put;
    }

    public CommandBatch Batch()
    {
        var batch = new CommandBatch();
        for (var i = _random.Next(1, 6); i > 0; i--)
        {
            batch.Commands.Add(Command());
        }

        return batch;
    }

    public RangeRequest Range()
    {
        var key = Key();
        var rangeEnd = _random.Next(4) switch
        {
            0 => ByteString.Empty,
            1 => ByteString.CopyFrom(0),
            _ => Key(),
        };
        return new RangeRequest(key.ToByteArray(), rangeEnd.ToByteArray())
        {
            Limit = _random.Next(3) == 0 ? 0 : _random.Next(-1, 20),
            KeysOnly = _random.Next(4) == 0,
            CountOnly = _random.Next(6) == 0,
        };
    }

    private ByteString Key()
    {
        var key = new byte[_random.Next(1, 5)];
        for (var i = 0; i < key.Length; i++)
        {
            key[i] = KeyBytes[_random.Next(KeyBytes.Length)];
        }

        return ByteString.CopyFrom(key);
    }

    private ByteString Value()
    {
        var value = new byte[_random.Next(20) switch { 0 => 0, 1 => 5000, _ => _random.Next(usualValueBytes) }];
        _random.NextBytes(value);
        return ByteString.CopyFrom(value);
    }
}
