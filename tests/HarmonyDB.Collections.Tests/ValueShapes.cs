using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace HarmonyDB.Collections.Tests.Shapes;

internal sealed record Box<T>(T Content);

internal sealed class Init<T>
{
    public T? Content { get; init; }
}

internal class PrivateSetter<T>
{
    public T? Content { get; private set; }

    public void Put(T content) => Content = content;
}

internal sealed class Inherited<T> : PrivateSetter<T>
{
    public Inherited(T first) => Put(first);

    private Inherited()
    {
    }
}

internal sealed class Factory<T>
{
    private Factory(T content) => Content = content;

    public T Content { get; }

    public static Factory<T> Of(T content) => new(content);
}

internal readonly struct ReadonlyField<T>(T content)
{
    public readonly T Content = content;
}

internal sealed class Captured<T>(T other)
{
    public T Content => other;
}

internal readonly struct OrderId(Guid value)
{
    public Guid Value { get; } = value;
}

internal sealed class Cart
{
    private readonly List<string> _log = ["created"];
    private readonly HashSet<string> _tags = [];
    private readonly Dictionary<string, int> _counts = new(StringComparer.OrdinalIgnoreCase);

    public Cart() => Observed.CollectionChanged += (_, _) => Changes++;

    public IEnumerable<string> Sorted => _log.Order();

    public IReadOnlyList<string> Log => _log.AsReadOnly();

    public IReadOnlyCollection<string> Tags => _tags;

    public IReadOnlyDictionary<string, int> Counts => _counts;

    public List<string> Items { get; } = [];

    public List<string> Gifts { get; } = ["sticker", "card"];

    public SortedSet<string> Names { get; set; } = new(StringComparer.OrdinalIgnoreCase);

    public ImmutableHashSet<string> Codes { get; private set; } =
        ImmutableHashSet.Create<string>(StringComparer.OrdinalIgnoreCase);

    public ObservableCollection<string> Observed { get; } = [];

    public int Size => Items.Count;

    [JsonIgnore]
    public int Changes { get; private set; }

    public Cart Add(string item)
    {
        Array.ForEach<ICollection<string>>([_log, _tags, Items, Names, Observed], all => all.Add(item));
        _counts[item] = 1;
        Codes = Codes.Add(item);
        Gifts.Remove("card");
        return this;
    }
}

internal sealed class Computed
{
    private readonly object _gate = new();
    private readonly List<string> _events = [];
    private string? _upper;

    public string Name { get; set; } = "ada";

    public string Upper => _upper ??= Name.ToUpperInvariant();

    public string Note { get => field ?? ""; set; }

    public IJob Job => new Mail(Name);

    public IJob Constant { get; } = new Mail("root");

    public object SyncRoot => _gate;

    [JsonIgnore]
    public IList<string> Events => _events;
}

internal sealed class Views
{
    private readonly List<int> _numbers = [];
    private List<int>? _lazy;

    public IReadOnlyList<int> All => _numbers.AsReadOnly();

    public IReadOnlyList<int> Lazy => _lazy ?? [];

    public Views Add(int number)
    {
        _numbers.Add(number);
        (_lazy ??= []).Add(number);
        return this;
    }
}

internal sealed class Secret(int seed)
{
    private readonly int _count = seed;

    [JsonIgnore]
    public bool IsEmpty => _count == 0;
}

internal sealed class Included(int seed)
{
    [JsonInclude]
    private readonly int _count = seed;

    public int Twice => _count * 2;
}

internal sealed class Locked(int seed)
{
    [JsonIgnore]
    public Lock Gate { get; } = new();

    public int Count { get; } = seed;
}

internal sealed class Doubling(int amount)
{
    public int Amount { get; } = amount * 2;
}

internal sealed class Paged : List<int>
{
    public int Total { get; set; }
}

internal sealed class Link
{
    public Link? Next { get; set; }

    public Stack<Link>? Others { get; set; }

    public int Weight { get; set; } = 3;
}

internal interface IJob;

internal sealed record Mail(string To) : IJob;

internal record Payment(decimal Amount);

internal sealed record Card(decimal Amount, string Number) : Payment(Amount);

[JsonDerivedType(typeof(Dog), "dog")]
[JsonDerivedType(typeof(Cat))]
internal record Pet(string Name);

internal sealed record Dog(string Name, int Tricks) : Pet(Name);

internal sealed record Cat(string Name) : Pet(Name);

internal sealed record Fish(string Name) : Pet(Name);

internal sealed class JobConverter : JsonConverter<IJob>
{
    public override IJob Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        new Mail(reader.GetString()!);

    public override void Write(Utf8JsonWriter writer, IJob value, JsonSerializerOptions options) =>
        writer.WriteStringValue(((Mail)value).To);
}

[JsonSerializable(typeof(Cart))]
[JsonSerializable(typeof(Computed))]
[JsonSerializable(typeof(Box<(int, string)>))]
[JsonSerializable(typeof(Init<Stack<int>>))]
[JsonSerializable(typeof(Init<HashSet<int>>))]
[JsonSerializable(typeof(Inherited<OrderId>))]
[JsonSerializable(typeof(Factory<Pet>))]
[JsonSerializable(typeof(ReadonlyField<int>))]
internal sealed partial class Generated : JsonSerializerContext;

internal sealed class Tier
{
    private Tier(string name) => Name = name;

    public static Tier Gold { get; } = new("gold");

    public string Name { get; }
}

internal sealed class Restless : IComparable<Restless>
{
    private static int _reads;

    public int Phase => Id == 0 ? 0 : _reads++ % 4;

    public int Id { get; set => field = Math.Abs(value); }

    public int CompareTo(Restless? other) => Id.CompareTo(other!.Id);
}
