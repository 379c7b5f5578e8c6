namespace HarmonyDB.Collections;

/// <summary>
/// Tracks whether a queue has other running workers, as one worker sees it. Pure and thread-safe; times are ticks.
/// </summary>
/// <remarks>
/// Each worker adds a line with its id to a stored list, and sends no heartbeats. To find out who still runs, a worker
/// puts a mark on the other lines. A running worker answers by removing the mark from its own line. Lines that stay
/// marked for too long are deleted.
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
    private long _restartDeadline;

    /// <summary>
    /// Raised when the other workers are to be asked whether they still run, so that <see cref="Update"/> must be
    /// called.
    /// </summary>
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

    /// <summary>
    /// When the last other worker has left the list, it may only be restarting. This is until when it is expected back.
    /// </summary>
    public long RestartDeadline => Volatile.Read(ref _restartDeadline);

    /// <summary>The node's name in a worker's id.</summary>
    public static string NodeOf(string worker) => worker.Split('#')[0];

    /// <summary>Whether another worker may be running. True until the list has been read for the first time.</summary>
    public bool HasOthers()
    {
        lock (_changing)
        {
            return _others is not [];
        }
    }

    /// <summary>Whether an id belongs to this worker, or to an earlier process of the same node.</summary>
    public bool IsSelf(string worker)
    {
        lock (_changing)
        {
            return worker == self || (IsOfThisNode(worker) && _others?.Any(IsOfThisNode) != true);
        }
    }

    /// <summary>
    /// Asks the other workers whether they still run, unless they were asked recently. Returns the time at which they
    /// can be asked again.
    /// </summary>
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
                Volatile.Write(ref _restartDeadline, now + patience.Ticks);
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

    /// <summary>
    /// Records that the result of <see cref="Update"/> was stored. The question then counts as asked, even if all
    /// workers remove their marks before the list is read again.
    /// </summary>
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
