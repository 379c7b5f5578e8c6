using Akka.Actor;
using Akka.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Persistence;
using Microsoft.Extensions.DependencyInjection;

namespace HarmonyDB.Compatibility;

/// <summary>Rules in each of their states. A rule, its prefix and its journal have the name of their row.</summary>
internal sealed class RuleRows() : AkkaRowSet("0.10.0")
{
    private static readonly string[] Names = ["active", "adopted", "adopting", "finishing", "dropped", "forgotten"];
    private static readonly SetDefinition<(string Rule, string Title)> Titles = new("ruled-titles");

    private bool _hasData;

    private HarmonyCollections Collections => Services.GetRequiredService<HarmonyCollections>();

    public override void AddServices(IServiceCollection services, NodeSettings node, RowSet[] sets) =>
        _hasData = Directory.Exists(node.Directory);

    public override void Configure(AkkaConfigurationBuilder akka)
    {
        foreach (string name in Names)
        {
            akka.WithHarmonyPersistence(
                new HarmonyJournalOptions(false, name) { JournalName = name },
                new HarmonySnapshotOptions(false, name) { JournalName = name });

            // A node that starts with a rule ends its adoption if that is finishing, before a row sees that state.
            if (name != "finishing" || !_hasData)
            {
                akka.WithHarmonyRule(_ => new UniqueTitle(name), pending: name != "active");
            }
        }
    }

    public override IEnumerable<Row> Rows()
    {
        yield return Rule("active", _ => Task.CompletedTask);
        yield return Rule("adopted", events => events.AdoptAsync("adopted"));
        yield return Rule("adopting", events => AdoptUntilAsync(events, "adopting", JournalRuleState.Adopting));
        yield return Rule("finishing", events => AdoptUntilAsync(events, "finishing", JournalRuleState.Finishing));
        yield return Rule("dropped", events => DropAsync(events, "dropped", forget: false));
        yield return Rule("forgotten", events => DropAsync(events, "forgotten", forget: true));

        yield return new("rule/tester", async () =>
        {
            var tester = new JournalRuleTester(new UniqueTitle("tested"));
            await tester.PersistAsync("tested-1", "Kim");
            return await Row.FailureOfAsync(() => tester.PersistAsync("tested-2", "Kim"));
        });
    }

    private static string PluginOf(string name) => $"akka.persistence.journal.{name}";

    private static async Task DropAsync(HarmonyEvents events, string name, bool forget)
    {
        await events.AdoptAsync(name);
        await events.DropAsync(name, forget);
    }

    // Each call takes one step.
    private static async Task AdoptUntilAsync(HarmonyEvents events, string name, JournalRuleState state)
    {
        while ((await events.ListRulesAsync()).SingleOrDefault()?.State != state)
        {
            using var interrupt = new CancellationTokenSource();
            await Row.FailureOfAsync(() => events.AdoptAsync(name, true, new Interruption(interrupt), interrupt.Token));
        }
    }

    // A write under the prefix would finish the adoption, so only an active rule is tried.
    private Row Rule(string name, Func<HarmonyEvents, Task> change)
    {
        var events = new HarmonyEvents(Services.GetRequiredService<ActorSystem>(), PluginOf(name));
        return new($"rule/{name}", StoreAsync, async () =>
        {
            JournalRuleStatus? rule = (await events.ListRulesAsync()).SingleOrDefault();
            return (
                (rule?.Name, rule?.StreamPrefix, rule?.MinVersion, $"{rule?.State}", rule?.Position),
                await Collections.Open(Titles).ContainsAsync((name, "Kim")),
                rule?.State == JournalRuleState.Active ? await TryBreakingAsync() : null);
        });

        async Task StoreAsync()
        {
            await AppendAsync("Kim");
            await AppendAsync("Emma");
            await change(events);
        }

        async Task<string[]> TryBreakingAsync() =>
        [
            await Row.FailureOfAsync(() => AppendAsync("Kim")),
            await Row.FailureOfAsync(() => Db.Streams(name).AppendAsync(new($"{name}-2", [new(1, Bytes("Kim"))]))),
        ];

        Task AppendAsync(string title) =>
            Collections.TransactAsync(async scope => await events.In(scope).AppendAsync($"{name}-1", title));
    }

    internal sealed class UniqueTitle : JournalRule
    {
        public UniqueTitle(string name)
            : base(name, $"{name}-", version: 2) => JournalPluginId = PluginOf(name);

        public override async ValueTask HandleAsync(RuleEvent e, ICollectionScope scope, CancellationToken token)
        {
            if (!await scope.Open(Titles).AddAsync((Name, (string)e.Event), cancellationToken: token))
            {
                throw new InvalidOperationException($"The library has {e.Event} already.");
            }
        }
    }

    private sealed class Interruption(CancellationTokenSource source) : IProgress<RuleAdoptionProgress>
    {
        public void Report(RuleAdoptionProgress value) => source.Cancel();
    }
}
