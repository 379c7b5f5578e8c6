using System.Collections.ObjectModel;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using HarmonyDB.Collections.Tests.Shapes;

namespace HarmonyDB.Collections.Tests;

[Collection(nameof(SharedCluster))]
public sealed class StrictnessTests(SharedCluster shared)
{
    private static readonly JsonSerializerOptions NoCycles = new() { ReferenceHandler = ReferenceHandler.IgnoreCycles };

    [Fact]
    public void HarmlessDifferences_WarnOnce_AndReadBackAsPlainJsonDoes()
    {
        var link = new Link();
        link.Next = link;
        var terse = new JsonSerializerOptions
        {
            DictionaryKeyPolicy = JsonNamingPolicy.CamelCase,
            DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
        };
        All(
            () => Warns(new Dictionary<string, object> { ["a"] = "b", ["c"] = 1 }, "as a JsonElement"),
            () => Warns<object>(new Mail("a"), "as a JsonElement"),
            () => Warns(new HashSet<string>(["a"], StringComparer.OrdinalIgnoreCase), "comparer"),
            () => Warns(new SortedSet<string>(["a", "B"], StringComparer.Ordinal), "comparer"),
            () => Warns<string[]>(["a\uD83D", "\uDE00"], "surrogate"),
            () => Warns(link, "Next closes a cycle", NoCycles),
            () => Warns<Payment>(new Proxy(1), "JsonDerivedType"),
            () => Warns(new Entity<IJob>().Raise(new Mail("a")), "_events"),
            () => Warns(new Entity<object>().Raise(new Mail("a")), "_events"),
            () => Warns(new Entity<int>().Touch(), "_changes"),
            () => Warns(new Entity<int> { Attached = new int[1, 1] }, "Attached"),
            () => Warns(new Link { Weight = 0 }, "Weight", terse),
            () => Warns(new Dictionary<string, int> { ["Ada"] = 1 }, "Key", terse));
    }

    [Fact]
    public void LossOfShownData_IsRefused_AlsoBehindAHarmlessDifference() => All(
        () => Refused<Payment>(new Card(1, "visa")),
        () => Refused<Payment[]>([new Proxy(1), new Card(1, "visa")]),
        () => Refused<Figure>(new Square(2)),
        () => Refused<List<int>>(new Paged { Total = 1 }),
        () => Refused(new Paged { Total = 1 }),
        () => Refused<IJob>(new Mail("a")),
        () => Refused(Factory<IJob>.Of(new Mail("a"))),
        () => Refused(Factory<Box<IJob>>.Of(new(new Mail("a")))),
        () => Refused(new Entity<int>().Touch().Pay(150)),
        () => Refused(new Secret(1)),
        () => Refused<object>(new Secret(1)),
        () => Refused(new Doubling(1)),
        () => Refused(new StringBuilder("a")),
        () => Refused(new PriorityQueue<int, int>([(1, 1)])));

    [Fact]
    public void ReadOnlyMembers_ThatOnlyPlainJsonHandles_AreAccepted()
    {
        IValueCodec<Route> routes = ValueCodec.Json<Route>();
        Assert.Equal(new Route("a"), routes.Decode(routes.Encode(new Route("a"))));

        var tree = new Tree();
        tree.Children.Add(new Tree { Parent = tree });
        Warns(tree, "Parent closes a cycle", NoCycles);
    }

    [Fact]
    public void Warnings_AreBounded()
    {
        int count = 0;
        var policy = new WritePolicy(false, _ => count++);
        for (int i = 0; i <= WritePolicy.MaxWarnings; i++)
        {
            policy.Warn(typeof(int), $"{i}", "");
        }

        Assert.Equal(WritePolicy.MaxWarnings, count);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Options_ApplyToEveryCollection(bool strict)
    {
        List<string> warnings = [];
        var all = new HarmonyCollections(
            shared.Database, strict ? new() : new CollectionOptions { Strict = false, OnWarning = warnings.Add });
        Func<string, Task>[] writes =
        [
            name => all.Open(new DictionaryDefinition<int, object>(name)).SetAsync(1, 1).AsTask(),
            name => all.Open(new ListDefinition<object>(name)).AddLastAsync(1).AsTask(),
            name => all.TransactAsync(tx => tx.Open(new QueueDefinition<object>(name)).EnqueueAsync(1).AsTask()),
        ];

        foreach (Func<string, Task> write in writes)
        {
            Exception? error = await Record.ExceptionAsync(() => write(SharedCluster.NewName()));
            Assert.Equal(strict ? typeof(NotSupportedException) : null, error?.GetType());
        }

        Assert.Equal(strict ? 0 : 1, warnings.Count);
    }

    [Fact]
    public async Task PlainJson_LeavesReadOnlyMembersToTheConstructor()
    {
        Entity<Mail> entity = new Entity<Mail>().Raise(new("a"));
        Assert.Single((await CopyAsync(entity, null)).Events);
        Assert.Empty((await CopyAsync(entity, ValueCodec.PlainJson<Entity<Mail>>())).Events);

        Line line = new Line(1) with { Count = 3 };
        Assert.Equal(5, (await CopyAsync(line, null)).Total);
        Assert.Equal(15, (await CopyAsync(line, ValueCodec.PlainJson<Line>())).Total);

        await Assert.ThrowsAsync<NotSupportedException>(() => CopyAsync(new Customer(1), null));
        Assert.Same(Tier.Gold, (await CopyAsync(new Customer(1), ValueCodec.PlainJson<Customer>())).Tier);
    }

    [Fact]
    public async Task PlainJson_ErasesADroppedProperty()
    {
        string name = SharedCluster.NewName();
        var all = new HarmonyCollections(shared.Database);
        var cards = all.Open(new DictionaryDefinition<int, Card>(name));
        await cards.SetAsync(1, new(1, "visa"));

        await all.Open(new DictionaryDefinition<int, Payment>(name, ValueCodec.PlainJson<Payment>()))
            .SetAsync(1, new(2));

        Assert.Equal(new Card(2, null!), (await cards.TryGetAsync(1)).Value);
    }

    [Fact]
    public async Task OutsideTransaction_KeepsOnlyItsOwnWrite_WhenTheTransactionFails()
    {
        var all = new HarmonyCollections(shared.Database);
        var audit = all.Open(new DictionaryDefinition<int, string>(SharedCluster.NewName()));

        await Assert.ThrowsAsync<IOException>(() => all.TransactAsync(async _ =>
        {
            await HarmonyCollections.OutsideTransactionAsync(async () => await audit.SetAsync(1, "kept"));
            await audit.SetAsync(2, "discarded");
            throw new IOException();
        }));

        Assert.Equal("kept", (await audit.ScanAsync().SingleAsync()).Value);
    }

    private static void All(params Action[] rows) => Assert.All(rows, row => row());

    private static void Refused<T>(T value) =>
        Assert.Throws<NotSupportedException>(
            () => new WritePolicy(IsStrict: false).Encode(ValueCodec.Json<Box<T>>(), new(value)));

    private static void Warns<T>(T value, string hint, JsonSerializerOptions? options = null)
    {
        List<string> warnings = [];
        var lenient = new WritePolicy(false, warnings.Add);
        IValueCodec<Box<T>> codec = ValueCodec.Json<Box<T>>(options);
        IValueCodec<Box<T>> plain = ValueCodec.PlainJson<Box<T>>(options);
        var box = new Box<T>(value);

        lenient.Encode(codec, box);
        Box<T> copy = codec.Decode(lenient.Encode(codec, box));

        Assert.Contains(hint, Assert.Single(warnings));
        Assert.Equal(plain.Encode(plain.Decode(plain.Encode(box))), plain.Encode(copy));
        Assert.Throws<NotSupportedException>(() => new WritePolicy(true).Encode(codec, box));
    }

    private async Task<T> CopyAsync<T>(T value, IValueCodec<T>? codec)
    {
        var values = new HarmonyCollections(shared.Database)
            .Open(new DictionaryDefinition<int, T>(SharedCluster.NewName(), codec));
        await values.SetAsync(1, value);
        return (await values.TryGetAsync(1)).Value;
    }

    internal sealed class Entity<TEvent>
    {
        private readonly List<TEvent> _events = [];
        private int _changes;
        private int _cents;

        public string Name { get; set; } = "a";

        public IReadOnlyList<TEvent> Events => _events.AsReadOnly();

        public bool HasChanges => _changes > 0;

        public decimal Paid => _cents / 100m;

        internal object? Attached { get; init; }

        public Entity<TEvent> Raise(TEvent happened) => After(() => _events.Add(happened));

        public Entity<TEvent> Touch() => After(() => _changes++);

        public Entity<TEvent> Pay(int cents) => After(() => _cents += cents);

        private Entity<TEvent> After(Action change)
        {
            change();
            return this;
        }
    }

    private sealed record Proxy(decimal Amount) : Payment(Amount);

    private sealed record Line(int Count)
    {
        public int Total { get; } = Count * 5;
    }

    private sealed record Customer(int Level)
    {
        public Tier? Tier { get; } = Level == 1 ? Tier.Gold : null;
    }

    private sealed record Route(string To)
    {
        public Box<IJob> Job { get; } = new(new Mail(To));
    }

    private sealed class Tree
    {
        public Tree? Parent { get; init; }

        public List<Tree> Children { get; init; } = [];

        public ReadOnlyCollection<Tree> View => Children.AsReadOnly();
    }

    private class Figure
    {
        public virtual int Area => 0;
    }

    private sealed class Square(int side) : Figure
    {
        public override int Area => side * side;
    }
}
