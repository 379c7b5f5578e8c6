namespace HarmonyDB.Benchmarks.Calls;

/// <summary>The arguments of one caller's next call. Callers with the same index make the same calls.</summary>
internal sealed class Caller(DataSet data, int index)
{
    private readonly Random _random = new(index);

    public DataSet Data => data;

    public int Index => index;

    /// <summary>The number of a random entry.</summary>
    public int Number { get; private set; }

    /// <summary>Counts this caller's calls, from 1.</summary>
    public int Serial { get; private set; }

    public string Key => DataSet.Key(Number);

    /// <summary>A key that no entry has, and that no other caller uses.</summary>
    public string NewKey => NewKeyAt(Number);

    /// <summary>The number of a random entry that is the first of at least 100.</summary>
    public int Start => Number % (data.Size - 99);

    /// <summary>The numbers of 100 different entries, in no order, from all parts of the collection.</summary>
    public IEnumerable<int> Numbers =>
        Enumerable.Range(0, 100).Select(step => (Number + (step * 37 % 100 * data.Groups)) % data.Size);

    public string[] Keys => [.. Numbers.Select(DataSet.Key)];

    public string[] NewKeys => [.. Numbers.Select(NewKeyAt)];

    /// <summary>A value with an unused email and another day, so that it changes both indexes.</summary>
    public Customer NewValue => NewValueAt(Number);

    public double NewScore => data.Score(Number + Serial);

    public string NewKeyAt(int number) => $"{DataSet.Key(number)}-{index}";

    public Customer NewValueAt(int number) => data.Customer(number) with
    {
        Email = $"{DataSet.Scatter(number):x8}.{index}.{Serial}@example.org",
        Day = data.Day(number + Serial),
    };

    /// <summary>Moves on to the next call.</summary>
    public Caller Advance()
    {
        Number = _random.Next(data.Size);
        Serial++;
        return this;
    }
}
