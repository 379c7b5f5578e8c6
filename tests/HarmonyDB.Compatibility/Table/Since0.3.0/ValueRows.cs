using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using HarmonyDB.Collections;
using Microsoft.Extensions.DependencyInjection;
using static HarmonyDB.Compatibility.Samples;

namespace HarmonyDB.Compatibility;

/// <summary>The types of a dictionary's values and keys.</summary>
internal sealed class ValueRows() : RowSet("0.3.0")
{
    private HarmonyCollections Collections => Services.GetRequiredService<HarmonyCollections>();

    public override IEnumerable<Row> Rows() => [.. PlainValues(), .. LooseValues(), .. Classes(), .. Keys()];

    private static Volume Cycle() =>
        After(new Volume(), first => first.Sibling = new() { Number = 2, Sibling = first });

    private Row[] PlainValues() =>
    [
        Value("text", "Brontë <\U0001F4DA>\n"),
        Value("numbers", (long.MinValue, ulong.MaxValue, 12.30m, Math.PI, 0.1f)),
        Value("times", (Opening, LocalOpening, OpeningAbroad, DateOnly.MaxValue, TimeSpan.FromHours(-30))),
        Value("framework-types", (Card, new Uri("urn:isbn:1"), DayOfWeek.Monday, (int?)null, true)),
        Value("bytes", Bytes("\0é")),
        Value("record", Emma),
        Value("struct", Held(new Isbn("978"))),
        Value("anonymous", new { Emma.Title, Copies = 2 }),
        Value("list", Held<IReadOnlyList<Book>>([Emma, Emma])),
        Value("query", Held("a bc".Split(' ').Select(word => word.Length))),
        Value("immutable", ImmutableSortedSet.Create(3, 1)),
        Value("dictionary", new Dictionary<Guid, Book[]> { [Card] = [Emma] }),
        Value("json", Held(JsonNode.Parse("""{"shelves":[1,null]}"""))),
        Value<Medium>("declared-subclass", new Disc(74), medium => medium.ToString()),
        Value("camel-case", Emma, options: new() { PropertyNamingPolicy = JsonNamingPolicy.CamelCase }),
        Value("converter", Held(DayOfWeek.Sunday), options: new() { Converters = { new JsonStringEnumConverter() } }),
        Value("cycle", Cycle(), v => v.Sibling!.Sibling == v, new() { ReferenceHandler = ReferenceHandler.Preserve }),
    ];

    private Row[] LooseValues() =>
    [
        Value("object-member", Held<object>(Emma), held => (held.Content.GetType().Name, held.Content)),
        Value("object-dictionary", new Dictionary<string, object> { ["floor"] = 2, ["wing"] = "east" }),
        Value("object-list", new List<object> { 1.5, "x" }),
        Value("comparer", new HashSet<string>(StringComparer.OrdinalIgnoreCase) { "a" }, s => (s, s.Contains("A"))),
        Value("cut-text", Held(CutText)),
        Value("ignored-cycle", Cycle(), options: new() { ReferenceHandler = ReferenceHandler.IgnoreCycles }),
    ];

    private Row[] Classes() =>
    [
        Value<Book>("subclass-without-data", new LazyBook("Kim", 368)),
        Value<Book>("subclass-with-data", new SignedBook("Kim", 368, "R. K.")) with { IsRefused = true },
        Value("private-cache", After(new Summary { Text = "a b" }, s => s.CountWords()), s => s.CountWords()),
        Value("private-flag", After(new Draft { Text = "a" }, d => d.Open()), d => (d.Text, d.IsOpen())),
        Value("internal-property", new Draft { Text = "a", Cursor = 1 }, d => (d.Text, d.Cursor)),
        Value("private-setter", After(new Turnstile(), t => t.Pass()), t => t.Visitors),
        Value("get-only-list", new Shelf { Titles = { "Kim" } }, shelf => shelf.Titles),
        Value("pending-events", After(new Loan<INotice>(), l => l.Remind(new Overdue(3)))),
        Value("pending-concrete-events", After(new Loan<Overdue>(), l => l.Remind(new(3))), l => l.Notices.Count),
        Value("derived-in-constructor", new Fine(1) with { Days = 4 }, fine => fine.Cents),
        Value("enumeration-from-code", new Membership(40), member => member.Tariff == Tariff.Adult)
            with { IsRefused = true },
    ];

    private Row[] Keys() =>
    [
        Key("text", "b", "", "B", "é/\0"),
        Key("integer", 10L, -2, long.MinValue),
        Key("unsigned", ulong.MaxValue, 0UL),
        Key("decimal", 10m, 9.90m, -0.01m),
        Key("double", 1e30, -2.5),
        Key("guid", Card, Guid.Empty),
        Key("enum", DayOfWeek.Friday, DayOfWeek.Monday),
        Key("bytes", Bytes("é"), Bytes("\0")),
        Key("time", Opening, new DateTime(2020, 2, 29)),
        Key("offset", OpeningAbroad),
        Key("date-and-duration", (DateOnly.MinValue, TimeOnly.MaxValue, TimeSpan.FromDays(-1))),
        Key("tuple", ("b", 1, true), ("a", 2, false)),
        Key("local-time", LocalOpening.Date),
        Key("local-time-in-tuple", (1, LocalOpening)),
    ];

    // What was read is also saved, under another key, so that the first entry stays as its release wrote it.
    private Row Value<T>(string name, T value, Func<T, object?>? use = null, JsonSerializerOptions? options = null)
    {
        return new($"value/{name}", async () => await Open().SetAsync("first", value), async () =>
        {
            (_, T read) = await Open().TryGetAsync("first");
            await Open().SetAsync("copy", read);
            return use is null ? read : use(read);
        });

        HarmonyDictionary<string, T> Open() => Collections.Open(
            new DictionaryDefinition<string, T>($"value-{name}", options is null ? null : ValueCodec.Json<T>(options)));
    }

    private Row Key<T>(string name, params T[] keys)
        where T : notnull
    {
        var entries = Collections.Open(new DictionaryDefinition<T, bool>($"key-{name}"));
        return new($"key/{name}", () => Task.WhenAll(keys.Select(k => entries.SetAsync(k, true).AsTask())), async () =>
            (await entries.ContainsKeyAsync(keys[0]), await entries.ScanAsync().Select(e => e.Key).ToListAsync()));
    }
}
