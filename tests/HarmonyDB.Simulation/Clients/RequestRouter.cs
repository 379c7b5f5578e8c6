using System.Buffers.Binary;
using Google.Protobuf;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Simulation;

/// <summary>
/// Where clients reach a node: collects their requests, proposes them in batches, requests one read index for all reads
/// that wait, and responds. What was proposed is never proposed again, by anyone, unless it is a request of a session.
/// </summary>
internal sealed class RequestRouter
{
    private const int CommandOverheadBytes = 64;
    private const int BatchesBetweenCompactions = 32;
    private const int RevisionsKept = 64;

    private readonly ClusterSimulation _simulation;
    private readonly SimulatedNode _node;
    private readonly SimulatedRandom _random;
    private readonly List<ClientOperation> _writes = [];
    private readonly Dictionary<ulong, ClientOperation[]> _proposed = [];
    private readonly Dictionary<ulong, List<ClientOperation>> _asked = [];
    private readonly Dictionary<ulong, (LogIndex Index, StreamCommand Command)> _streamCommands = [];
    private List<ClientOperation> _reads = [];
    private ulong _lastId;
    private bool _scheduled;
    private bool _probes;

    /// <summary>Opens the door of a node.</summary>
    public RequestRouter(ClusterSimulation simulation, SimulatedNode node, SimulatedRandom random)
    {
        _simulation = simulation;
        _node = node;
        _random = random;
    }

    /// <summary>When it last served a linearizable read; null if it has not.</summary>
    public long? ReadAt { get; private set; }

    private ClientLoad Load => _node.Site.Timeline.Load;

    /// <summary>The operation that wrote a value.</summary>
    public static long WriterOf(ReadOnlySpan<byte> value) => BinaryPrimitives.ReadInt64LittleEndian(value);

    /// <summary>Takes an operation.</summary>
    public void Submit(ClientOperation operation)
    {
        (operation.Writes ? _writes : _reads).Add(operation);
        HandOverSoon();
    }

    /// <summary>Requests a read index even if no client reads.</summary>
    public void Probe()
    {
        _probes = true;
        HandOverSoon();
    }

    /// <summary>Hands what has gathered to the replica.</summary>
    /// <param name="replica">The replica.</param>
    /// <param name="now">Its local time.</param>
    public void HandOver(Replica replica, TimeSpan now)
    {
        _scheduled = false;

        // No batch becomes an entry larger than the log takes.
        LoadSettings load = _simulation.Settings.Load;
        int entryBytes =
            NodeSettings.EntryBytesMaximum - (_simulation.Streams is null ? 0 : StreamLoad.MaxCommandBytes);
        int maximum = Math.Min(load.BatchCommandsMaximum, entryBytes / (load.ValueBytesMaximum + CommandOverheadBytes));
        _writes.RemoveAll(static o => o.Outcome != OperationOutcome.Pending);
        ClientOperation[] waiting = [.. _writes];
        _writes.Clear();
        for (int i = 0; i < waiting.Length; i += maximum)
        {
            Propose(replica, waiting.Length <= maximum ? waiting : waiting[i..Math.Min(i + maximum, waiting.Length)]);
        }

        _reads.RemoveAll(static o => o.Outcome != OperationOutcome.Pending);
        if (_reads.Count > 0 || _probes)
        {
            _probes = false;
            List<ClientOperation> asking = _reads;
            _reads = [];
            if (_simulation.Settings.Canary == Canary.StaleRead)
            {
                Read(asking);
                return;
            }

            _asked.Add(++_lastId, asking);
            replica.ReadIndex(_lastId, now);
        }
    }

    /// <summary>The replica says what became of a batch.</summary>
    public void Answer(CompleteBatchEffect answer)
    {
        if (!_proposed.Remove(answer.BatchId, out ClientOperation[]? batch))
        {
            throw new SimulationFailedException(
                $"n{_node.Number + 1} answers batch {answer.BatchId}, which it was not asked or has answered.");
        }

        bool hasStream = _streamCommands.Remove(answer.BatchId, out (LogIndex Index, StreamCommand Command) stream);
        switch (answer.Outcome)
        {
            case BatchOutcome.Applied:
                int commands = batch.Length + (hasStream ? 1 : 0) + (Compacts(answer.BatchId) ? 1 : 0);
                if (answer.Results.Count != commands)
                {
                    throw new SimulationFailedException(
                        $"n{_node.Number + 1} gives {answer.Results.Count} results for {commands} commands.");
                }

                for (int i = 0; i < batch.Length; i++)
                {
                    Complete(batch[i], answer.Results[i]);
                }

                if (hasStream)
                {
                    _simulation.Streams?.Done(stream.Index, stream.Command, answer.Results[batch.Length].Stream);
                }

                break;
            case BatchOutcome.Unknown:
                Load.Unknown(batch);
                break;
            default:
                // Nothing happened: it may be asked elsewhere.
                foreach (ClientOperation operation in batch)
                {
                    operation.HandedOver = operation.IsRepeated;
                }

                Load.Refused(batch, LeaderHint());
                break;
        }
    }

    /// <summary>The replica says whether reads may proceed.</summary>
    public void Answer(CompleteReadEffect answer)
    {
        if (!_asked.Remove(answer.RequestId, out List<ClientOperation>? reads))
        {
            throw new SimulationFailedException(
                $"n{_node.Number + 1} answers read {answer.RequestId}, which it was not asked or has answered.");
        }

        if (answer.Confirmed)
        {
            Read(reads);
        }
        else
        {
            Load.Refused(reads, LeaderHint());
        }
    }

    /// <summary>The process is gone: clients know no more than that.</summary>
    public void ConnectionsLost()
    {
        Load.Refused(_writes, -1);
        Load.Refused(_reads, -1);
        foreach (List<ClientOperation> reads in _asked.Values)
        {
            Load.Refused(reads, -1);
        }

        foreach (ClientOperation[] batch in _proposed.Values)
        {
            Load.Unknown(batch);
        }

        _proposed.Clear();
    }

    // As an operator or the database itself would, now and then: the history would else be most of what every snapshot
    // carries.
    private static bool Compacts(ulong batchId) => batchId % BatchesBetweenCompactions == 0;

    private void HandOverSoon()
    {
        if (!_scheduled)
        {
            _scheduled = true;
            _node.Schedule(_simulation.Now + _random.Ticks(0, 1), EventKind.HandOver);
        }
    }

    // A node that does not lead refuses a batch without looking at it. Most of those that clients try in vain are for
    // such, and need no content.
    private byte[] Payload(ClientOperation[] batch, bool isRead, bool compacts, StreamCommand? stream)
    {
        int valueBytesMaximum = _simulation.Settings.Load.ValueBytesMaximum;
        CommandBatch? message = isRead ? new CommandBatch() : null;
        foreach (ClientOperation operation in batch)
        {
            if (operation.Kind == OperationKind.Register)
            {
                message?.Commands.Add(new Command { SessionRegister = new SessionRegisterCommand() });
                continue;
            }

            if (operation.Deletes)
            {
                message?.Commands.Add(new Command
                {
                    DeleteRange = new DeleteRangeCommand
                    {
                        Key = Load.Keys[operation.Key],
                        PreviousKeyValues = operation.AsksForPrevious,
                    },
                    Session = Request(operation),
                });
                continue;
            }

            // Drawn in any case: what a seed does must not depend on what is spared here.
            int valueBytes = sizeof(long) + _random.Next(valueBytesMaximum + 1);
            if (message is null)
            {
                continue;
            }

            byte[] value = new byte[valueBytes];
            BinaryPrimitives.WriteInt64LittleEndian(value, operation.Id);
            message.Commands.Add(new Command
            {
                Put = new PutCommand
                {
                    Key = Load.Keys[operation.Key],
                    Value = UnsafeByteOperations.UnsafeWrap(value),
                    PreviousKeyValue = operation.AsksForPrevious,
                },
                Session = Request(operation),
            });
        }

        if (stream is not null)
        {
            message?.Commands.Add(new Command { Stream = stream });
        }

        if (compacts)
        {
            message?.Commands.Add(new Command
            {
                Compact = new CompactCommand { Revision = Math.Max(1, _node.Files!.Keyspace.Revision - RevisionsKept) },
            });
        }

        return message?.ToByteArray() ?? [];
    }

    private static SessionRequest? Request(ClientOperation operation) => operation.Session is { } session
        ? new SessionRequest
        {
            Id = session.Id,
            Sequence = operation.Sequence,
            AnsweredThrough = session.AnsweredThrough,
        }
        : null;

    private void Propose(Replica replica, ClientOperation[] batch)
    {
        if (_simulation.Settings.Canary == Canary.LostWrite && _simulation.Now > TimeSpan.TicksPerSecond
            && _simulation.IsLeader(_node.Number))
        {
            Array.ForEach(batch, o => Complete(o, new CommandResult { Revision = _node.Files!.Keyspace.Revision + 1 }));
            return;
        }

        ulong id = ++_lastId;
        _proposed.Add(id, batch);
        LogIndex before = replica.Node?.LastIndex ?? default;
        bool leads = replica.Node is { Role: Role.Leader };
        StreamCommand? stream = leads ? _simulation.Streams?.Next() : null;
        if (stream is not null)
        {
            _streamCommands.Add(id, (new LogIndex(before.Value + 1), stream));
        }

        BatchPlace? place = leads ? AsForwarded(replica.Node!, id, batch) : null;
        replica.Propose(id, Payload(batch, isRead: leads, Compacts(id), stream), place: place);
        LogIndex index = replica.Node?.LastIndex ?? default;
        bool isTaken = index > before;
        for (int i = 0; i < batch.Length && isTaken; i++)
        {
            batch[i].HandedOver = true;
            batch[i].TakenAt = _simulation.Now;
            batch[i].Index = index;
            batch[i].Term = replica.Node!.Term;
            batch[i].Position = i;
        }
    }

    // With an odd seed the members take turns as the one that forwarded a batch. Its clients get the first response,
    // and the second must be equal.
    private BatchPlace? AsForwarded(RaftNode leader, ulong id, ClientOperation[] batch)
    {
        if (_simulation.Settings.Seed % 2 == 0)
        {
            return null;
        }

        MemberId[] members = [.. leader.Configuration.Members];
        var ticket = new BatchTicket(members[id % (ulong)members.Length], (ulong)_simulation.ForwardedBatches.Count);
        _simulation.ForwardedBatches.Add(results =>
        {
            for (int i = 0; i < batch.Length && _proposed.ContainsKey(id); i++)
            {
                Complete(batch[i], results[i]);
            }
        });
        return new BatchPlace(this, id, After: 0) { Ticket = ticket };
    }

    private void Complete(ClientOperation operation, CommandResult result)
    {
        if (result.Refusal != CommandRefusal.NotRefused)
        {
            // The response to a request that was proposed again is released once its client has one, or has given up.
            // Until then it must be there.
            if (operation.Outcome == OperationOutcome.Pending)
            {
                throw new SimulationFailedException(
                    $"n{_node.Number + 1} answers {result.Refusal} to a client that waits: {operation}.");
            }

            return;
        }

        long saw = ClientOperation.SawNothing;
        if (operation.Kind == OperationKind.Register)
        {
            saw = (long)result.SessionId;
        }
        else if (operation.AsksForPrevious)
        {
            saw = result.Previous.Count == 0 ? 0 : WriterOf(result.Previous[0].Value.Span);
        }
        else if (operation.Deletes)
        {
            saw = result.Deleted == 0 ? 0 : ClientOperation.SawSomething;
        }

        Load.Done(operation, result.Revision, saw, _node.Number);
    }

    // On the caller's thread in a real node, in a snapshot taken after the response.
    private void Read(List<ClientOperation> reads)
    {
        ReadAt = _simulation.Now;
        if (_node.Checks is null)
        {
            Rules.Serves(_node);
        }

        try
        {
            ReadNow(reads);
        }
        catch (StoreDamagedException)
        {
            // The caller gets the exception in place of a value, and the node stops.
            Load.Refused(reads, -1);
            throw;
        }
    }

    private void ReadNow(List<ClientOperation> reads)
    {
        using ReadTransaction snapshot = _node.Files!.Store.BeginRead();
        long revision = KeyspaceReader.Revision(snapshot);
        foreach (ClientOperation read in reads)
        {
            long saw = KeyspaceReader.TryGet(snapshot, Load.Keys[read.Key].Span, out KeyRecord record)
                ? WriterOf(record.Value)
                : 0;
            read.Index = new LogIndex(snapshot.Mark);
            Load.Done(read, revision, saw, _node.Number);
        }
    }

    private int LeaderHint()
    {
        string? address = _node.Raft is { Leader.IsNone: false } ? _node.Replica!.View.LeaderAddress : null;
        return address is null ? -1 : _simulation.NumberAt(address);
    }
}
