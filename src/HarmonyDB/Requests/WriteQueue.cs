namespace HarmonyDB.Requests;

/// <summary>Commands that wait to be sent, in the order of their arrival. Pure.</summary>
internal sealed class WriteQueue
{
    private readonly LinkedList<PendingCommand> _commands = new();
    private LinkedListNode<PendingCommand>? _lastPlaced;

    // No command needs a look before this time, so that a tick seldom walks a long queue.
    private TimeSpan _nextReview = TimeSpan.MaxValue;

    public int Count => _commands.Count;

    public long Bytes { get; private set; }

    public PendingCommand? First => _commands.First?.Value;

    /// <summary>When a full <see cref="WriteWindow"/> held it back; null if it has been empty since.</summary>
    public TimeSpan? HeldSince { get; set; }

    /// <summary>Adds a new command, or puts one back in its place.</summary>
    public void Add(PendingCommand command)
    {
        Bytes += command.Bytes;
        Schedule(command);
        if (!(_commands.Last?.Value.ArrivalNumber > command.ArrivalNumber))
        {
            _commands.AddLast(command);
            return;
        }

        // Batches mostly return in order too, so each search starts at the previous insertion.
        bool isBehindLast = _lastPlaced?.List is not null && _lastPlaced.Value.ArrivalNumber <= command.ArrivalNumber;
        LinkedListNode<PendingCommand> next = isBehindLast ? _lastPlaced!.Next! : _commands.First!;
        while (next.Value.ArrivalNumber < command.ArrivalNumber)
        {
            next = next.Next!;
        }

        _lastPlaced = _commands.AddBefore(next, command);
    }

    public void RemoveFirst() => Remove(_commands.First!);

    public PendingCommand[] TakeAll()
    {
        PendingCommand[] all = [.. _commands];
        _commands.Clear();
        (Bytes, HeldSince) = (0, null);
        return all;
    }

    /// <summary>Whether a command has been held back for so long that it might not finish in time.</summary>
    public bool IsTooLate(PendingCommand command, TimeSpan now) =>
        HeldSince is not null && command.SendCount == 0 && command.StartBy <= now;

    /// <summary>Takes out the commands that are complete, too late or past their deadline.</summary>
    public IReadOnlyList<PendingCommand> TakeExpired(TimeSpan now)
    {
        if (now < _nextReview)
        {
            return [];
        }

        List<PendingCommand> expired = [];
        _nextReview = TimeSpan.MaxValue;
        for (LinkedListNode<PendingCommand>? node = _commands.First, next; node is not null; node = next)
        {
            next = node.Next;
            if (node.Value.Deadline <= now || node.Value.IsDone || IsTooLate(node.Value, now))
            {
                expired.Add(node.Value);
                Remove(node);
            }
            else
            {
                Schedule(node.Value);
            }
        }

        return expired;
    }

    // A command that was sent before can complete at any time.
    private void Schedule(PendingCommand command)
    {
        TimeSpan due = command.SendCount > 0 ? TimeSpan.MinValue : command.StartBy;
        _nextReview = due < _nextReview ? due : _nextReview;
    }

    private void Remove(LinkedListNode<PendingCommand> node)
    {
        Bytes -= node.Value.Bytes;
        _commands.Remove(node);
        HeldSince = Count == 0 ? null : HeldSince;
    }
}
