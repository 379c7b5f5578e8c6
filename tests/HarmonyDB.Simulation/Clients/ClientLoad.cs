namespace HarmonyDB.Simulation;

/// <summary>
/// All clients together: they begin operations at a steady rate, whatever becomes of those before, in bursts at one
/// node; turn to another node with what was refused, and with requests of a session also when their outcome is unknown;
/// and give up after a while. What they know is the history that is checked.
/// </summary>
internal sealed class ClientLoad
{
    private const long ExpireEveryTicks = 50 * TimeSpan.TicksPerMillisecond;

    private readonly ClusterSimulation _simulation;
    private readonly LoadSettings _settings;
    private readonly SimulatedRandom _random;
    private readonly List<ClientOperation> _history = [];
    private readonly List<ClientOperation> _pending = [];
    private readonly List<ClientSession> _sessions = [];
    private List<ClientOperation> _refused = [];
    private List<ClientOperation> _retried = [];
    private ClientOperation? _registration;
    private int _leader = -1;
    private long _begun;
    private bool _retryScheduled;
    private bool _stopped;

    /// <summary>Creates clients that have asked for nothing yet.</summary>
    public ClientLoad(ClusterSimulation simulation, SimulatedRandom random)
    {
        _simulation = simulation;
        _settings = simulation.Settings.Load;
        _random = random;
    }

    /// <summary>Every operation, in the order of their beginnings.</summary>
    public IReadOnlyList<ClientOperation> History => _history;

    /// <summary>Operations that were acknowledged.</summary>
    public long DoneCount { get; private set; }

    /// <summary>Operations that still wait for their response.</summary>
    public int PendingCount => _pending.Count(o => o.Outcome == OperationOutcome.Pending);

    /// <summary>Begins.</summary>
    public void Begin()
    {
        _simulation.Schedule(new SimulatedEvent(0, EventKind.Arrival));
        _simulation.Schedule(new SimulatedEvent(0, EventKind.Expire));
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
            case EventKind.Arrival when !_stopped:
                int count = 1 + _random.Next(_settings.BurstMaximum);
                Burst(count);

                // Each early or late by itself: the rate is what it is over any longer time.
                _begun += count;
                long due = _begun * TimeSpan.TicksPerSecond / LoadSettings.OperationsPerSecond;
                long early = count * TimeSpan.TicksPerSecond / LoadSettings.OperationsPerSecond / 2;
                _simulation.Schedule(new SimulatedEvent(
                    Math.Max(_simulation.Now, due + _random.Between(-early, early)), EventKind.Arrival));
                break;
            case EventKind.Retry:
                Retry();
                break;
            case EventKind.Expire:
                Expire();
                KeepSessions();
                _simulation.Schedule(new SimulatedEvent(_simulation.Now + ExpireEveryTicks, EventKind.Expire));
                break;
        }
    }

    /// <summary>Begins an operation at a node, as a request of a session if there is one.</summary>
    public ClientOperation Submit(OperationKind kind, int key, int node, long patience, ClientSession? session = null)
    {
        var operation = new ClientOperation
        {
            Id = _history.Count + 1,
            Kind = kind,
            Key = key,
            Begin = _simulation.Now,
            Deadline = patience == long.MaxValue ? long.MaxValue : _simulation.Now + patience,
            Session = session,
            Sequence = session is null ? 0 : session.LastSequence + 1,
        };
        session?.Add(operation);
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
            _simulation.Trace.Add(_simulation.Now, EventKind.Answered, node, operation.Id, saw);
        }
        else if (operation.Outcome == OperationOutcome.Done && (operation.Revision != revision || operation.Saw != saw))
        {
            throw new SimulationFailedException(
                $"It was answered again, with revision {revision} and having seen {saw} (R54): {operation}.");
        }
    }

    /// <summary>The outcome of these is unknown. Only requests of a session can be proposed again.</summary>
    public void Unknown(IReadOnlyList<ClientOperation> operations)
    {
        foreach (ClientOperation operation in operations)
        {
            if (operation.Outcome == OperationOutcome.Pending && operation.Session is not null)
            {
                Repeat(operation);
            }
            else if (operation.Outcome == OperationOutcome.Pending)
            {
                operation.Outcome = OperationOutcome.Unknown;
            }
        }
    }

    /// <summary>These did not happen; they may be asked for elsewhere.</summary>
    public void Refused(IReadOnlyList<ClientOperation> operations, int leader)
    {
        _leader = leader;
        _refused.AddRange(operations);
        RetryLater();
    }

    private void Repeat(ClientOperation operation)
    {
        operation.IsRepeated = true;
        _refused.Add(operation);
        RetryLater();
    }

    private void RetryLater()
    {
        if (!_retryScheduled && _refused.Count > 0)
        {
            _retryScheduled = true;
            _simulation.Schedule(new SimulatedEvent(_simulation.Now + _random.Ticks(2, 40), EventKind.Retry));
        }
    }

    private void Burst(int count)
    {
        int node = PickNode();
        for (int i = 0; i < count; i++)
        {
            int key = _random.Chance(_settings.HotKeyPermille) ? 0 : _random.Next(_settings.Keys);
            OperationKind kind = DrawKind();
            bool isRequest = kind != OperationKind.Get && _sessions.Count > 0
                && _random.Chance(_settings.SessionPermille);
            Submit(kind, key, node, _settings.PatienceTicks, isRequest ? _random.Pick(_sessions) : null);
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

    private int PickNode() =>
        _leader >= 0 && _random.Chance(700) ? _leader : _random.Pick(_simulation.NodesInUse).Number;

    private void Submit(ClientOperation operation, int node)
    {
        if (!_simulation.Nodes[node].TrySubmit(operation))
        {
            _leader = -1;
            _refused.Add(operation);
            RetryLater();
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
                if (operation.Session is not null && operation is { HandedOver: true, IsRepeated: false }
                    && operation.TakenAt + _settings.RepeatTicks <= _simulation.Now)
                {
                    Repeat(operation);
                }
            }
        }

        _pending.RemoveRange(kept, _pending.Count - kept);
    }

    // A registration is no request of a session: one whose outcome is unknown leaves a session behind that is never
    // used.
    private void KeepSessions()
    {
        if (_registration is { Outcome: OperationOutcome.Done } registered)
        {
            _sessions.Add(new ClientSession((ulong)registered.Saw));
            _registration = null;
        }

        if (!_stopped && _sessions.Count < _settings.Sessions
            && _registration is not { Outcome: OperationOutcome.Pending })
        {
            _registration = Submit(OperationKind.Register, 0, PickNode(), _settings.PatienceTicks);
        }
    }
}
