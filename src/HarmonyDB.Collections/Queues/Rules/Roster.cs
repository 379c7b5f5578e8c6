namespace HarmonyDB.Collections;

/// <summary>What one worker knows of its queue's other workers. Pure and thread-safe; times are ticks.</summary>
/// <remarks>
/// Workers add themselves to a stored list, and send no heartbeats. One that waits in vain for the others marks their
/// lines. Those that run remove their marks, and it deletes the rest.
/// </remarks>
/// <param name="self">The worker's id: its node's name, '#', and a number that differs for each process.</param>
/// <param name="patience">How long another worker has to answer.</param>
internal sealed class Roster(string self, TimeSpan patience)
{
    // It only matters whether another worker exists.
    private const int MaxWorkers = 8;
    private const char Mark = '?';

    private readonly Lock _changing = new();
    private Dictionary<string, long> _deadlines = [];
    private string[]? _others;
    private bool _hasJoined;
    private long? _question;
    private long _nextQuestion;
    private long _unlistedUntil;
    private long _returnDeadline;

    /// <summary>Raised when <see cref="Update"/> has something to write.</summary>
    public event Action? Asked;

    /// <summary>When <see cref="Update"/> is due although the list has not changed.</summary>
    public long NextUpdate
    {
        get
        {
            lock (_changing)
            {
                return _deadlines.Values.Append(long.MaxValue).Min();
            }
        }
    }

    /// <summary>Until when a worker that has left the list may only be restarting.</summary>
    public long ReturnDeadline => Volatile.Read(ref _returnDeadline);

    /// <summary>The node's name in a worker's id.</summary>
    public static string NodeOf(string worker) => worker.Split('#')[0];

    /// <summary>Whether another worker may be running. That is so until the list has been read.</summary>
    public bool HasOthers(long now)
    {
        lock (_changing)
        {
            return _others is not [] || now < _unlistedUntil;
        }
    }

    /// <summary>Whether an id is this worker's, or was its node's before a restart.</summary>
    public bool IsSelf(string worker)
    {
        lock (_changing)
        {
            return worker == self || (IsOfThisNode(worker) && _others?.Any(IsOfThisNode) != true);
        }
    }

    /// <summary>Notes an attempt by a release before 0.7.0, whose workers are in no list.</summary>
    public void SawUnlistedWorker(long now)
    {
        lock (_changing)
        {
            _unlistedUntil = now + patience.Ticks;
        }
    }

    /// <summary>Asks whether the others still run, unless it has lately. Returns when it can ask again.</summary>
    public long Ask(long now)
    {
        lock (_changing)
        {
            if (now < _nextQuestion)
            {
                return _nextQuestion;
            }

            _question = now;
            _nextQuestion = now + patience.Ticks;
        }

        Asked?.Invoke();
        return now + patience.Ticks;
    }

    /// <summary>Takes the stored list, and returns what it should be. Repeat it until the two are equal.</summary>
    public string[] Update(string[] stored, long now)
    {
        lock (_changing)
        {
            if (Without(stored) is [] && _others?.Any(line => IsAwaited(line, now)) == true)
            {
                Volatile.Write(ref _returnDeadline, now + patience.Ticks);
            }

            // It replaces its node's earlier process. If that one still runs, it adds itself again.
            _hasJoined |= stored.Any(line => IdOf(line) == self);
            _others = [.. Without(stored).Where(line => _hasJoined || !IsOfThisNode(line))];

            // A mark names its question, so the deadline of one that was answered does not apply to the next.
            _question = _others.All(IsMarked) ? null : _question;
            string mark = _question is { } question ? $"{Mark}{question}" : "";
            _deadlines = _others.Where(IsMarked).Distinct()
                .ToDictionary(line => line, line => _deadlines.GetValueOrDefault(line, now + patience.Ticks));
            string[] kept =
            [
                .. _others.Where(line => IsAwaited(line, now)).Select(line => IsMarked(line) ? line : line + mark),
            ];
            return [.. kept.Append(self).OrderBy(IsMarked).Take(MaxWorkers).Order(StringComparer.Ordinal)];
        }
    }

    /// <summary>Notes that the result of <see cref="Update"/> is stored. All may answer before it is read.</summary>
    public void Wrote(string[] list)
    {
        lock (_changing)
        {
            _hasJoined |= list.Contains(self);
            _question = Without(list).All(IsMarked) ? null : _question;
        }
    }

    /// <summary>The list without this worker.</summary>
    public string[] Without(string[] stored) => [.. stored.Where(line => IdOf(line) != self)];

    private static bool IsMarked(string line) => line.Contains(Mark, StringComparison.Ordinal);

    private static string IdOf(string line) => line.Split(Mark)[0];

    private bool IsAwaited(string line, long now) => !IsMarked(line) || now < _deadlines[line];

    private bool IsOfThisNode(string line) => NodeOf(line) == NodeOf(self);
}
