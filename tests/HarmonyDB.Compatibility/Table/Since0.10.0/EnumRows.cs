using HarmonyDB.Collections;
using static HarmonyDB.Compatibility.Samples;

namespace HarmonyDB.Compatibility;

/// <summary>Documents with enums, which 0.10.0 stores as numbers.</summary>
internal sealed class EnumRows() : RowSet("0.10.0")
{
    private static readonly Inspected Worn = new(
        Condition.Worn, Condition.New, Privileges.Borrow | Privileges.Archive, [DayOfWeek.Sunday, DayOfWeek.Friday]);

    public override IEnumerable<Row> Rows() =>
    [
        Value("bare", Condition.Ruined),
        Value("members", Worn),
        Value("defaults", new Inspected(default, null, default, [])),
        Value("undefined", Held(((Condition)42, (Privileges)64))),
        Value("dictionary", new Dictionary<Condition, List<Privileges>> { [Condition.Worn] = [Privileges.Reserve] }),
        .. OtherCollections(),
        Index(),
    ];

    private Row Value<T>(string name, T value)
    {
        var entries = new HarmonyCollections(Db).Open(new DictionaryDefinition<int, T>($"enum-{name}"));
        return new($"enum/{name}", () => entries.SetAsync(1, value).AsTask(), async () =>
            Description.Compare(value, (await entries.TryGetAsync(1)).Value));
    }

    private IEnumerable<Row> OtherCollections()
    {
        var collections = new HarmonyCollections(Db);
        var list = collections.Open(new ListDefinition<Inspected>("enum-list"));
        yield return new("enum/list", () => list.AddLastAsync(Worn).AsTask(), async () =>
            Description.Compare(Worn, await list.RangeAsync().SingleAsync()));

        var queue = collections.Open(new QueueDefinition<Inspected>("enum-queue"));
        yield return new("enum/queue", () => queue.EnqueueAsync(Worn, id: "id").AsTask(), async () =>
            Description.Compare(Worn, (await queue.PeekAsync("id"))!.Item));

        var set = collections.Open(new SetDefinition<Condition>("enum-set"));
        yield return new("enum/set", async () => await set.AddAsync(Condition.Ruined), async () =>
            (await set.ContainsAsync(Condition.Ruined), await set.ContainsAsync(Condition.New)));
    }

    // An update must remove the index entry of the document as it was stored. It is rolled back, which keeps that form.
    private Row Index()
    {
        var definition = new DictionaryDefinition<int, Inspected>("enum-index");
        var index = new IndexDefinition<Inspected, Condition>(definition, "condition", copy => copy.Condition);
        var collections = new HarmonyCollections(Db, index);
        return new("enum/index", StoreAsync, async () =>
        {
            List<int> updated = [];
            await Row.FailureOfAsync(() => collections.TransactAsync(async scope =>
            {
                await scope.Open(definition).TryUpdateAsync(1, copy => copy with { Condition = Condition.Ruined });
                updated = await FindAsync(scope, Bounds.From(Condition.New));
                throw new InvalidOperationException("The inspection is cancelled.");
            }));
            return (await FindAsync(collections, Bounds.Through(Condition.Worn)), updated);
        });

        async Task StoreAsync()
        {
            await collections.Open(definition).SetAsync(1, Worn with { Condition = Condition.New });
            await collections.Open(definition).SetAsync(2, Worn);
            await collections.Open(definition).SetAsync(3, Worn with { Condition = Condition.Ruined });
        }

        ValueTask<List<int>> FindAsync(ICollectionScope scope, Bounds<Condition> bounds) =>
            scope.Open(definition).FindAsync(index, bounds).Select(entry => entry.Key).ToListAsync();
    }
}
