namespace HarmonyDB.Faults.Lifecycle;

/// <summary>What the nodes of a <c>lifecycle</c> run have reported, and the check of it. Thread-safe.</summary>
internal sealed class LifecycleHistory
{
    private readonly Lock _lock = new();
    private readonly List<(string Entity, int Number, string Name)> _acknowledged = [];
    private readonly Dictionary<string, string[]> _states = [];
    private readonly HashSet<string> _retired = [];
    private readonly HashSet<string> _serving = [];
    private int _due;

    /// <summary>The number of acknowledged events that must survive.</summary>
    public int Acknowledged
    {
        get
        {
            lock (_lock)
            {
                return _acknowledged.Count;
            }
        }
    }

    /// <summary>Says which database served that must not have; null if none did.</summary>
    public string? SecondDatabase
    {
        get
        {
            lock (_lock)
            {
                return _serving.Count > 1 ? $"The databases {string.Join(" and ", _serving.Order())} both served."
                    : _serving.Overlaps(_retired) ? $"The database {_serving.Single()} served after a restore."
                    : null;
            }
        }
    }

    public void Record(string[] report)
    {
        lock (_lock)
        {
            switch (report)
            {
                case ["ack", string entity, string number, string name]:
                    _acknowledged.Add((entity, int.Parse(number, provider: null), name));
                    break;
                case ["serves", string cluster]:
                    _serving.Add(cluster);
                    break;
                case ["state", string entity, .. string[] names]:
                    _states[entity] = names;
                    break;
            }
        }
    }

    /// <summary>Call it when all nodes have ended and a backup is restored: another database may serve now.</summary>
    /// <param name="acknowledged"><see cref="Acknowledged"/> before the backup began. Later events may be lost.</param>
    public void Restored(int acknowledged)
    {
        lock (_lock)
        {
            _acknowledged.RemoveRange(acknowledged, _acknowledged.Count - acknowledged);
            _retired.UnionWith(_serving);
            _serving.Clear();
        }
    }

    /// <summary>Call it before the states are read: they must have the events that are acknowledged so far.</summary>
    public void ExpectStates()
    {
        lock (_lock)
        {
            _due = _acknowledged.Count;
            _states.Clear();
        }
    }

    /// <summary>What is wrong, given the state of every entity.</summary>
    public string[] Violations()
    {
        lock (_lock)
        {
            return
            [
                .. SecondDatabase is { } second ? [second] : Array.Empty<string>(),
                .. from ack in _acknowledged.Take(_due)
                   where _states.GetValueOrDefault(ack.Entity)?.ElementAtOrDefault(ack.Number - 1) != ack.Name
                   select $"Event {ack.Name} was acknowledged as number {ack.Number} of {ack.Entity}, and is lost.",
                .. from name in _states.Values.SelectMany(names => names).CountBy(name => name)
                   where name.Value > 1
                   select $"Event {name.Key} was recovered {name.Value} times.",
            ];
        }
    }
}
