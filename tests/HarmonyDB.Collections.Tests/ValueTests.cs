using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using HarmonyDB.Collections.Tests.Shapes;

namespace HarmonyDB.Collections.Tests;

public sealed class ValueTests
{
    private static readonly WritePolicy Strict = new(IsStrict: true);
    private static readonly int[] Numbers = [3, 1, 2];
    private static readonly Dictionary<string, int> Pairs = new() { ["a"] = 1 };

    // How 0.3.0 wrote values, with NaN allowed. It shows every public member, whatever the codec does.
    private static readonly JsonSerializerOptions Plain =
        new() { IncludeFields = true, NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals };

    private static readonly Dictionary<string, JsonSerializerOptions?> Options = new()
    {
        ["default"] = null,
        ["web"] = JsonSerializerOptions.Web,
        ["strict"] = JsonSerializerOptions.Strict,
        ["generated"] = Generated.Default.Options,
        ["references"] = new() { ReferenceHandler = ReferenceHandler.Preserve },
        ["own"] = new()
        {
            PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
            DictionaryKeyPolicy = JsonNamingPolicy.CamelCase,
            DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
            Converters = { new JsonStringEnumConverter(), new JobConverter() },
        },
    };

    public static TheoryData<string> OptionNames => [.. Options.Keys];

    [Fact]
    [Trait("Speed", "Slow")]
    public void Scalars_InEveryKindOfMember_ReadBack() => All(
        () => Everywhere("a😀\0"),
        () => Everywhere(double.NaN),
        () => Everywhere(float.NegativeInfinity),
        () => Everywhere(1.50m),
        () => Everywhere<int?>(5),
        () => Everywhere(DayOfWeek.Friday),
        () => Everywhere(new DateTime(2025, 3, 1, 0, 0, 0, DateTimeKind.Local)),
        () => Everywhere(new Uri("urn:a")),
        () => Everywhere(new Complex(1, 2)),
        () => Everywhere(new Vector2(1, 2)),
        () => Everywhere(new byte[] { 1, 2 }),
        () => Everywhere((1, "a")),
        () => Everywhere(Tuple.Create(1, "a")),
        () => Everywhere(new { Name = "a" }),
        () => Everywhere(new OrderId(Guid.AllBitsSet)),
        () => Everywhere<OrderId?>(new OrderId(Guid.AllBitsSet)),
        () => Everywhere(JsonElement.Parse("""{"a":1}""")),
        () => Everywhere(JsonNode.Parse("[1]")),
        () => Everywhere<Pet>(new Dog("rex", 2)),
        () => Everywhere(new Included(2)),
        () => Everywhere(new Computed { Events = { "ignored" } }),
        () => ReadsBack(new Box<object>(JsonElement.Parse("1"))));

    [Fact]
    [Trait("Speed", "Slow")]
    public void Collections_InEveryKindOfMember_ReadBack() => All(
        () => Everywhere(Numbers),
        () => Everywhere(Numbers.AsMemory()),
        () => Everywhere(Numbers.Select(number => number + 1)),
        () => Everywhere<IReadOnlyList<int>>([.. Numbers]),
        () => Everywhere<IReadOnlySet<int>>(Numbers.ToHashSet()),
        () => Everywhere(new HashSet<string>(["a"], StringComparer.Ordinal)),
        () => Everywhere(new SortedSet<int>(Numbers)),
        () => Everywhere(new LinkedList<int>(Numbers)),
        () => Everywhere(new Queue<int>(Numbers)),
        () => Everywhere(new Stack<int>(Numbers)),
        () => Everywhere(new ConcurrentStack<int>(Numbers)),
        () => Everywhere(new ConcurrentQueue<int>(Numbers)),
        () => Everywhere(new ConcurrentBag<int>(Numbers)),
        () => Everywhere(new ObservableCollection<int>(Numbers)),
        () => Everywhere(new ReadOnlySet<int>(Numbers.ToHashSet())),
        () => Everywhere(Numbers.AsReadOnly()),
        () => Everywhere(Numbers.ToFrozenSet()),
        () => Everywhere(Numbers.ToImmutableArray()),
        () => Everywhere(Numbers.ToImmutableList()),
        () => Everywhere(Numbers.ToImmutableSortedSet()),
        () => Everywhere(ImmutableQueue.Create(Numbers)),
        () => Everywhere(ImmutableStack.Create(Numbers)),
        () => Everywhere<IImmutableStack<int>>(ImmutableStack.Create(Numbers)),
        () => Everywhere(new Views()),
        () => Everywhere(new Views().Add(1)),
        () => Everywhere(Pairs),
        () => Everywhere(Pairs.AsReadOnly()),
        () => Everywhere(Pairs.ToFrozenDictionary()),
        () => Everywhere(Pairs.ToImmutableDictionary()),
        () => Everywhere(new SortedList<string, int>(Pairs)),
        () => Everywhere(new SortedDictionary<string, int>(Pairs)),
        () => Everywhere(new OrderedDictionary<string, int>(Pairs)),
        () => Everywhere(new ConcurrentDictionary<string, int>(Pairs)),
        () => Everywhere(new Cart().Add("tea").Add("milk")));

    [Theory]
    [MemberData(nameof(OptionNames))]
    public void Values_WithOwnOptions_ReadBack(string options) => All(
        () => ReadsBack(new Cart().Add("tea").Add("milk"), options),
        () => ReadsBack(new Computed { Events = { "ignored" } }, options),
        () => ReadsBack(new Box<(int, string)>((9, "a")), options),
        () => ReadsBack(new Init<Stack<int>> { Content = new(Numbers) }, options),
        () => ReadsBack(new Init<HashSet<int>> { Content = [1] }, options),
        () => ReadsBack(new Inherited<OrderId>(new(Guid.AllBitsSet)), options),
        () => ReadsBack(Factory<Pet>.Of(new Dog("rex", 2)), options),
        () => ReadsBack(new ReadonlyField<int>(4), options));

    [Fact]
    public void Values_ThatWouldChange_AreRejectedByStrictWithMemberAndRemedy() => All(
        () => Rejected<Payment>(new Card(5, "visa"), "JsonDerivedType(typeof(Card)"),
        () => Rejected<List<Payment>>([new(1), new Card(5, "visa")], "Content[1] is a"),
        () => Rejected(new Dictionary<int, Stack<Payment>> { [1] = new([new Card(5, "visa")]) }, "Card"),
        () => Rejected<IJob>(new Mail("ada"), "JsonDerivedType"),
        () => Rejected(Factory<IJob>.Of(new Mail("ada")), "JsonDerivedType"),
        () => Rejected<Pet>(new Cat("tom"), "Cat"),
        () => Rejected<Pet>(new Fish("nemo"), "Fish"),
        () => Rejected<object>(5, "as a JsonElement"),
        () => Rejected(new Dictionary<string, object> { ["a"] = "b" }, "as a JsonElement"),
        () => Rejected(new ArrayList { 1 }, "as a JsonElement"),
        () => Rejected("a\uD83D", "surrogate"),
        () => Rejected(new HashSet<string>(StringComparer.OrdinalIgnoreCase), "comparer"),
        () => Rejected(new SortedSet<string>(StringComparer.Ordinal), "comparer"),
        () => Rejected(new Dictionary<string, int>(StringComparer.OrdinalIgnoreCase).AsReadOnly(), "comparer"),
        () => Rejected(Tier.Gold, "Tier.Gold, and would read back as an unequal copy"),
        () => Rejected(new Secret(1), "_count would not be restored"),
        () => Rejected(new Locked(1), "Gate would read back as null"),
        () => Rejected(new Doubling(1), "Amount would read back with another value"),
        () => Rejected(new Paged { Total = 1 }, "Total"),
        () => Rejected(new StringBuilder("a"), "JsonConverter"),
        () => Rejected(new PriorityQueue<int, int>([(1, 1)]), "JsonConverter"),
        () => Rejected(new int[1, 1], "JsonConverter"),
        () => Rejected(new Dictionary<Payment, int> { [new(1)] = 1 }, "JsonConverter"),
        () => Rejected(new Dictionary<string, int> { ["Ada"] = 1 }, "Key", "own"),
        () => Rejected(new Link { Weight = 0 }, "Weight", "own"));

    [Fact]
    public void Cycle_IsRejected_UnlessReferencesArePreserved()
    {
        var link = new Link();
        link.Next = link;
        Rejected(link, "cycle");
        Link copy = Copy(link, "references");
        Assert.Same(copy, copy.Next);

        (link.Next, link.Others) = (null, new([link]));
        Assert.Contains("cycle", Assert.Throws<NotSupportedException>(() => Copy(link)).Message);
    }

    [Fact]
    public void InitialCollections_KeepTheirComparersAndSubscribers()
    {
        Cart cart = Copy(new Cart().Add("tea"));
        Assert.Equal(
            (true, true, true),
            (cart.Counts.ContainsKey("TEA"), cart.Names.Contains("TEA"), cart.Codes.Contains("TEA")));
        Assert.Equal(cart.Changes + 1, cart.Add("milk").Changes);
    }

    [Fact]
    public void Set_WhoseCopyHasAnotherOrder_IsAccepted() => Assert.Equal(
        20, Copy(Enumerable.Range(0, 20).Select(i => new Computed { Name = $"{i}" }).ToImmutableHashSet()).Count);

    [Fact]
    public void SortedSet_WhoseItemsComputeChangingValues_IsAccepted() =>
        Assert.Equal(3, Copy(new SortedSet<Restless>(Numbers.Select(number => new Restless { Id = number }))).Count);

    [Fact]
    public void Interface_WithOwnConverter_ReadsBack() => Assert.Equal(new Mail("a"), Copy<IJob>(new Mail("a"), "own"));

    [Fact]
    public void BigInteger_ReadsBack_AndLostDigitsAreAnError()
    {
        BigInteger large = -BigInteger.Pow(7, 99);
        IValueCodec<BigInteger> codec = ValueCodec.Json<BigInteger>();
        Assert.Equal(large, Copy(large));
        Assert.Equal(0, codec.Decode(JsonSerializer.SerializeToUtf8Bytes(BigInteger.Zero)));
        Assert.Throws<JsonException>(() => codec.Decode(JsonSerializer.SerializeToUtf8Bytes(large)));
    }

    [Fact]
    public void OrdinaryValues_AreWrittenWithoutDecoding() => Assert.All<object>(
        [
            new User("a"), new Box<List<User>>([new("a")]), new Inherited<OrderId?>(default(OrderId)), Pairs, (1, "a"),
            new Init<IReadOnlyList<string>> { Content = ["a"] },
        ],
        value => Assert.True(PlainValues.IsCertain(Shape.Of(value.GetType(), ValueCodec.JsonOptions), value)));

    private static void All(params Action[] rows) => Assert.All(rows, row => row());

    private static void Everywhere<T>(T value)
    {
        ReadsBack(value);
        ReadsBack(new Box<T>(value));
        ReadsBack(new Init<T> { Content = value });
        ReadsBack(new Inherited<T>(value));
        ReadsBack(Factory<T>.Of(value));
        ReadsBack(new ReadonlyField<T>(value));
        ReadsBack(new Captured<T>(value));
    }

    private static void ReadsBack<T>(T value, string options = "default")
    {
        string expected = JsonSerializer.Serialize(value, Plain);
        Assert.Equal(expected, JsonSerializer.Serialize(Copy(value, options), Plain));

        T released = ValueCodec.Json<T>().Decode(Encoding.UTF8.GetBytes(expected));
        Assert.Equal(expected, JsonSerializer.Serialize(released, Plain));
        Assert.Empty(CopyComparer.Compare(Shape.Of(typeof(T), ValueCodec.JsonOptions).Layout, value, released));
    }

    private static void Rejected<T>(T value, string hint, string options = "default")
    {
        Assert.Throws<NotSupportedException>(() => Strict.Encode(ValueCodec.Json<T>(Options[options]), value));
        string message = Assert.Throws<NotSupportedException>(
            () => Strict.Encode(ValueCodec.Json<Box<T>>(Options[options]), new(value))).Message;
        Assert.All([$"{typeof(Box<T>)}", "$.Content", hint], part => Assert.True(message.Contains(part), message));
    }

    private static T Copy<T>(T value, string options = "default")
    {
        IValueCodec<T> codec = ValueCodec.Json<T>(Options[options]);
        return codec.Decode(Strict.Encode(codec, value));
    }
}
