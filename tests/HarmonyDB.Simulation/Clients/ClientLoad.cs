using Google.Protobuf;

namespace HarmonyDB.Simulation;

/// <summary>
/// All clients together: they begin operations at a steady rate, whatever becomes of those before, in bursts at one
/// node; turn to another node with what was refused; and give up after a while. What they know is the history that is
/// checked.
/// </summary>
internal sealed class ClientLoad
{
    private const long ExpireEveryTicks = 50 * TimeSpan.TicksPerMillisecond;

    private readonly ClusterSimulation _simulation;
    private readonly Site _site;
    private readonly LoadSettings _settings;
    private readonly SimulatedRandom _random;
    private readonly List<ClientOperation> _history = [];
    private readonly List<ClientOperation> _pending = [];
    private List<ClientOperation> _refused = [];
    private List<ClientOperation> _retried = [];
    private SimulatedNode? _lastNode;
    private long _begun;
    private bool _retryScheduled;
    private int _rate;
    private long _rateSince;
    private int _phase;
    private bool _stopped;

    /// <summary>Creates clients that have asked for nothing yet.</summary>
    /// <param name="simulation">The run.</param>
    /// <param name="site">The nodes that they use.</param>
    /// <param name="number">Gives them keys of their own, which are empty whatever their database inherits.</param>
    /// <param name="random">The source.</param>
    public ClientLoad(ClusterSimulation simulation, Site site, int number, SimulatedRandom random)
    {
        _simulation = simulation;
        _site = site;
        _random = random;

        // The model does not know the session ids of a restored database.
        _settings = number == 0 ? simulation.Settings.Load : simulation.Settings.Load with { HasSessions = false };
        Keys = [.. Enumerable.Range(0, _settings.Keys).Select(key => ByteString.CopyFromUtf8($"{number:d3}-{key:d3}"))];
    }

    /// <summary>The bytes of each key.</summary>
    public ByteString[] Keys { get; }

    /// <summary>When the latest of the acknowledged writes began.</summary>
    public long LastWriteBegin { get; private set; }

    /// <summary>Every operation, in the order of their beginnings.</summary>
    public IReadOnlyList<ClientOperation> History => _history;

    /// <summary>Operations that were acknowledged.</summary>
    public long DoneCount { get; private set; }

    /// <summary>Operations that still wait for their response.</summary>
    public int PendingCount => _pending.Count(o => o.Outcome == OperationOutcome.Pending);

    /// <summary>Begins, or continues at another rate.</summary>
    public void Begin(int operationsPerSecond)
    {
        (_rate, _rateSince, _begun, _stopped) = (operationsPerSecond, _simulation.Now, 0, false);
        _phase++;
        Schedule(_simulation.Now, EventKind.Arrival);
        Schedule(_simulation.Now, EventKind.Expire);
    }

    /// <summary>The clients leave, and never learn the outcome of what is pending.</summary>
    public void End()
    {
        _phase++;
        _pending.ForEach(operation => operation.Deadline = 0);
        Expire();
    }

    /// <summary>No new operations start, and none times out any more.</summary>
    public void Stop()
    {
        _stopped = true;
        foreach (ClientOperation operation in _pending)
        {
            operation.Deadline = long.MaxValue;
        }
    }

    /// <summary>Lets an event happen.</summary>
    public void Handle(in SimulatedEvent happening)
    {
        switch (happening.Kind)
        {
            case EventKind.Arrival when !_stopped && happening.Argument == _phase:
                int count = 1 + _random.Next(Math.Min(_settings.BurstMaximum, _rate / 5));
                Burst(count);

                // Each early or late by itself: the rate is what it is over any longer time.
                _begun += count;
                long due = _rateSince + (_begun * TimeSpan.TicksPerSecond / _rate);
                long early = count * TimeSpan.TicksPerSecond / _rate / 2;
                Schedule(Math.Max(_simulation.Now, due + _random.Between(-early, early)), EventKind.Arrival);
                break;
            case EventKind.Retry:
                Retry();
                break;
            case EventKind.Expire when happening.Argument == _phase:
                Expire();
                Schedule(_simulation.Now + ExpireEveryTicks, EventKind.Expire);
                break;
        }
    }

    /// <summary>Begins an operation at a node.</summary>
    public ClientOperation Submit(OperationKind kind, int key, int node, long patience)
    {
        var operation = new ClientOperation
        {
            Id = _history.Count + 1,
            Kind = kind,
            Key = key,
            Begin = _simulation.Now,
            Deadline = patience == long.MaxValue ? long.MaxValue : _simulation.Now + patience,
            UsesSession = _settings.HasSessions && _random.Chance(_settings.SessionPermille),
            WaitsForLeader = _random.Chance(150),
        };
        _history.Add(operation);
        _pending.Add(operation);
        Submit(operation, node);
        return operation;
    }

    /// <summary>A node responded.</summary>
    public void Done(ClientOperation operation, long revision, long saw, int node)
    {
        if (operation.Outcome == OperationOutcome.Pending)
        {
            operation.Outcome = OperationOutcome.Done;
            operation.End = _simulation.Now;
            operation.Revision = revision;
            operation.Saw = saw;
            DoneCount++;
            LastWriteBegin = Math.Max(LastWriteBegin, operation.Writes ? operation.Begin : 0);
            _simulation.Trace.Add(_simulation.Now, EventKind.Answered, node, operation.Id, saw);
        }
    }

    /// <summary>An operation got no result. It is tried again, unless it may have been applied.</summary>
    public void Failed(ClientOperation operation)
    {
        if (operation is { Outcome: OperationOutcome.Pending, HandedOver: true })
        {
            operation.Outcome = OperationOutcome.Unknown;
        }
        else if (operation.Outcome == OperationOutcome.Pending)
        {
            _refused.Add(operation);
            RetryLater();
        }
    }

    private void Schedule(long time, EventKind kind) =>
        _simulation.Schedule(new SimulatedEvent(time, kind, Argument: _phase, Payload: this));

    private void RetryLater()
    {
        if (!_retryScheduled)
        {
            _retryScheduled = true;
            Schedule(_simulation.Now + _random.Ticks(2, 40), EventKind.Retry);
        }
    }

    private void Burst(int count)
    {
        int node = PickNode();
        for (int i = 0; i < count; i++)
        {
            int key = _random.Chance(_settings.HotKeyPermille) ? 0 : _random.Next(_settings.Keys);
            Submit(DrawKind(), key, node, _settings.PatienceTicks);
        }
    }

    private OperationKind DrawKind()
    {
        if (_random.Chance(_settings.ReadPermille))
        {
            return OperationKind.Get;
        }

        bool deletes = _random.Chance(_settings.DeletePermille);
        return _random.Chance(_settings.PreviousPermille)
            ? (deletes ? OperationKind.Take : OperationKind.Swap)
            : (deletes ? OperationKind.Delete : OperationKind.Put);
    }

    // Some clients go to the leader that the previous node has named.
    private int PickNode()
    {
        string? leader = _lastNode is { Raft.Leader.IsNone: false } && _random.Chance(400)
            ? _lastNode.View.LeaderAddress
            : null;

        // A node that is no member holds a request until its deadline. The last ones must not go from one to the next.
        IReadOnlyList<SimulatedNode> nodes = _stopped ? [.. _site.Nodes.Where(n => !n.Folder.IsBlank)] : _site.Nodes;
        return leader is not null ? _simulation.NumberAt(leader)
            : nodes.Count == 0 ? -1
            : _random.Pick(nodes).Number;
    }

    private void Submit(ClientOperation operation, int node)
    {
        _lastNode = node < 0 ? null : _simulation.Nodes[node];
        if (_lastNode?.Site != _site || !_lastNode.TrySubmit(operation))
        {
            _lastNode = null;
            Failed(operation);
        }
    }

    private void Retry()
    {
        _retryScheduled = false;
        (List<ClientOperation> refused, _refused, _retried) = (_refused, _retried, _refused);
        int node = PickNode();
        foreach (ClientOperation operation in refused)
        {
            if (operation.Outcome == OperationOutcome.Pending)
            {
                Submit(operation, node);
            }
        }

        refused.Clear();
    }

    private void Expire()
    {
        int kept = 0;
        for (int i = 0; i < _pending.Count; i++)
        {
            ClientOperation operation = _pending[i];
            if (operation.Outcome == OperationOutcome.Pending && operation.Deadline <= _simulation.Now)
            {
                operation.Outcome = operation.HandedOver ? OperationOutcome.Unknown : OperationOutcome.NotTaken;
            }

            if (operation.Outcome == OperationOutcome.Pending)
            {
                _pending[kept++] = operation;
            }
        }

        _pending.RemoveRange(kept, _pending.Count - kept);
    }
}
