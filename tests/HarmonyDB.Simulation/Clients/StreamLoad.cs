using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Streams;

namespace HarmonyDB.Simulation;

/// <summary>
/// Commands for the event streams, one with each batch of the clients. Writers know only what was acknowledged, so they
/// conflict, and uploads lose their chunks, when faults strike.
/// </summary>
internal sealed class StreamLoad(SimulatedRandom random)
{
    // An event that was added and deleted since a read fails the guard of its tag only until it is swept. So the
    // guarded tag is on a stream that stays.
    private const string KeptStream = "e";
    private const string GuardedTag = "blue";

    /// <summary>The streams' names.</summary>
    public static readonly string[] Names = ["a", "b", "c", "d", KeptStream];

    /// <summary>The tags.</summary>
    public static readonly string[] Tags = ["red", "green", GuardedTag];

    /// <summary>The keys that commits compare and put.</summary>
    public static readonly ByteString[] Keys =
        [ByteString.CopyFromUtf8("~ledger/1"), ByteString.CopyFromUtf8("~ledger/2")];

    private readonly Dictionary<ByteString, long> _highest = [];
    private readonly List<(WriteAttempt Attempt, StreamResult Result)> _acknowledged = [];
    private StreamCommand? _staged;
    private long _position;
    private long _uploads;

    /// <summary>The commands that had a result.</summary>
    public IReadOnlyList<(WriteAttempt Attempt, StreamResult Result)> Acknowledged => _acknowledged;

    /// <summary>Draws the next command.</summary>
    public StreamCommand Next()
    {
        string name = random.Pick(Names);
        var command = new StreamCommand { Stream = ByteString.CopyFromUtf8(name) };
        long highest = _highest.GetValueOrDefault(command.Stream);
        switch (random.Next(100))
        {
            case < 2 when name != KeptStream:
                command.Purge = true;
                break;
            case < 10 when name != KeptStream:
                command.DeleteThrough = random.Between(0, highest + 1);
                break;
            case < 15:
                return _staged =
                    new StreamCommand { Upload = ++_uploads, Stage = 0, Data = ByteString.CopyFrom(Data()) };
            case < 25:
                command.SaveSnapshot = new SnapshotId { Sequence = random.Next(3), Timestamp = random.Next(1000) };
                (command.Upload, command.UploadBytes) = (_staged?.Upload ?? 0, _staged?.Data.Length ?? 0);
                (command.Data, _staged) = (ByteString.CopyFrom(Data()), null);
                break;
            case < 30:
                var imported = new StoredEvent(name, _position + 2, highest + 1, 0, [TagOf(name)], Data());
                (command.Stream, command.Import) =
                    (ByteString.Empty, new PositionRange { After = _position, Through = _position + 3 });
                command.Data = ByteString.CopyFrom(StreamEncoding.Encode([imported], command.Import).Span);
                break;
            default:
                StreamEvent[] events = [.. Enumerable.Range(1, 1 + random.Next(3))
                    .Select(i =>
                        new StreamEvent(highest + i, Data()) { Tags = random.Chance(700) ? [TagOf(name)] : [] })];
                command.Append = new SequenceRange { First = highest + 1, Last = highest + events.Length };
                command.Data = ByteString.CopyFrom(StreamEncoding.Encode(events, command.Append).Span);
                break;
        }

        return command;
    }

    /// <summary>Sometimes draws a commit, with guards from a store that may be behind; otherwise null.</summary>
    public Command? TryNextCommit(SimulatedNode node)
    {
        if (!random.Chance(400) || node.Disk.IsDamaged)
        {
            return null;
        }

        using ReadTransaction read = node.Files!.Store.BeginRead();
        bool isTag = random.Chance(500);
        var query = new StreamQuery
        {
            Of = isTag ? StreamQuery.Types.Kind.EventsWithTag : StreamQuery.Types.Kind.EventsOfStream,
            Name = ByteString.CopyFromUtf8(isTag ? GuardedTag : random.Pick(Names)),
            WithGuard = true,
        };
        EventGuard guard = StreamPageReader.Read(read, query, node.Files.Keyspace.DeferredIndex).Guard;

        // It has read no event, so no delete concerns it.
        guard.ClearDeletions();
        ByteString key = random.Pick(Keys);
        long version = KeyspaceReader.TryGet(read, key.Span, out KeyRecord record) ? record.Version : 0;
        var commit = new CommitCommand
        {
            Guards = { guard },
            Txn = new() { Compares = { new CompareCommand { Key = key, Number = version } } },
        };

        // Without appends it is the confirmation of a body that has only read, or has thrown.
        for (int appends = random.Next(3); appends > 0; appends--)
        {
            var range = new SequenceRange { First = 1, Last = 1 };
            string name = random.Pick(Names);
            StreamEvent next = new(1, Data()) { Tags = [TagOf(name)] };
            commit.Appends.Add(new StreamCommand
            {
                Stream = ByteString.CopyFromUtf8(name),
                Append = range,
                IsRelative = true,
                Data = ByteString.CopyFrom(StreamEncoding.Encode([next], range).Span),
            });
        }

        if (commit.Appends.Count > 0)
        {
            commit.Txn.Success.Add(new OperationCommand { Put = new() { Key = key } });
        }

        return new Command { Commit = commit };
    }

    /// <summary>Takes a command's result; null if it has failed.</summary>
    public void Answered(WriteAttempt attempt, StreamResult? result)
    {
        if (result is null)
        {
            return;
        }

        _acknowledged.Add((attempt, result));
        _position = Math.Max(_position, result.Position);
        if (attempt.Stream is { } command)
        {
            _highest[command.Stream] = command.Purge ? 0 : result.Highest;
        }
    }

    private string TagOf(string stream) => stream == KeptStream ? GuardedTag : Tags[random.Next(2)];

    private byte[] Data() => [.. Enumerable.Repeat((byte)random.Next(256), 1 + random.Next(200))];
}
