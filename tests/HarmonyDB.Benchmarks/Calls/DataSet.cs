namespace HarmonyDB.Benchmarks.Calls;

/// <summary>The content of the collections of one size, as functions of an entry's number.</summary>
internal sealed class DataSet(int size)
{
    private const string Street = "Unit 4, Second Floor, The Old Granary, Long Harbour Road, Northern District";

    private static readonly DateTimeOffset FirstDay = new(1990, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public int Size => size;

    /// <summary>The number of groups of 100 entries: the days of a dictionary, and the streams of a journal.</summary>
    public int Groups => size / 100;

    public IEnumerable<int> Numbers => Enumerable.Range(0, size);

    public static string Key(int number) => $"key-{number:D8}";

    /// <summary>Unique, and in another order than the keys.</summary>
    public static string Email(int number) => $"{Scatter(number):x8}@example.org";

    /// <summary>One of 100 cities.</summary>
    public static string City(int number) => $"City {number % 100}";

    public static uint Scatter(int number) => (uint)number * 2654435761;

    public DateTimeOffset Day(int number) => FirstDay.AddDays(number % Groups);

    public double Score(int number) => Scatter(number) % size + 0.5;

    public Customer Customer(int number) =>
        new(number, Email(number), Day(number), City(number), number % 1000, $"{number % 1000} {Street}");

    /// <summary>All numbers, in a random order that is the same in each run.</summary>
    public int[] Shuffled()
    {
        int[] numbers = [.. Numbers];
        new Random(size).Shuffle(numbers);
        return numbers;
    }
}
