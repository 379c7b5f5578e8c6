using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Streams;

namespace HarmonyDB.Simulation;

/// <summary>
/// Commands for the event streams, one with each batch of the clients. Writers know only what was acknowledged, so they
/// conflict, and uploads lose their chunks, when faults strike.
/// </summary>
internal sealed class StreamLoad(SimulatedRandom random)
{
    /// <summary>The streams' names.</summary>
    public static readonly string[] Names = ["a", "b", "c", "d"];

    /// <summary>The tags.</summary>
    public static readonly string[] Tags = ["red", "green"];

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
            case < 2:
                command.Purge = true;
                break;
            case < 10:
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
                var imported = new StoredEvent(name, _position + 2, highest + 1, 0, [random.Pick(Tags)], Data());
                (command.Stream, command.Import) =
                    (ByteString.Empty, new PositionRange { After = _position, Through = _position + 3 });
                command.Data = ByteString.CopyFrom(StreamEncoding.Encode([imported], command.Import).Span);
                break;
            default:
                StreamEvent[] events = [.. Enumerable.Range(1, 1 + random.Next(3))
                    .Select(i =>
                        new StreamEvent(highest + i, Data()) { Tags = random.Chance(700) ? [random.Pick(Tags)] : [] })];
                command.Append = new SequenceRange { First = highest + 1, Last = highest + events.Length };
                command.Data = ByteString.CopyFrom(StreamEncoding.Encode(events, command.Append).Span);
                break;
        }

        return command;
    }

    /// <summary>Takes a command's result; null if it has failed.</summary>
    public void Answered(WriteAttempt attempt, StreamResult? result)
    {
        if (result is null)
        {
            return;
        }

        StreamCommand command = attempt.Stream!;
        _acknowledged.Add((attempt, result));
        _position = Math.Max(_position, result.Position);
        _highest[command.Stream] = command.Purge ? 0 : result.Highest;
    }

    private byte[] Data() => [.. Enumerable.Repeat((byte)random.Next(256), 1 + random.Next(200))];
}
