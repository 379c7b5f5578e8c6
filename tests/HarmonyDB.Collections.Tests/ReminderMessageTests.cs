using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using HarmonyDB.Hosting;

namespace HarmonyDB.Collections.Tests;

public sealed class ReminderMessageTests
{
    [Fact]
    public async Task Message_IsRefusedIfItLosesShownData_AndByStrictIfItDiffers()
    {
        using var system = ActorSystem.Create("messages", "akka.loglevel = ERROR");
        object[] whole =
        [
            "text", 1, new byte[] { 1 }, Account.With(100), Of(new Id(Guid.NewGuid())), Of((1, "a")), Of(1.5m),
            Of(DateTimeOffset.UtcNow), Of(DateTime.UtcNow), Of(DayOfWeek.Friday), Of(new Uri("urn:a")),
            Of<object>(Account.With(1)), Of(system.DeadLetters), Of(ImmutableList.Create(1, 2)), Of<int?>(null),
            Of(new HashSet<string> { "a", "b" }), Of(new ConcurrentDictionary<string, int> { ["a"] = 1, ["b"] = 2 }),
            Of<IReadOnlyList<string>>(new List<string> { "a" }), new Lossy { Ignored = 1 }, Of(long.MaxValue),
            Of<IReadOnlyList<int>>([1, 2]), Of(new TimeOnly(8, 15)),
        ];
        (object Message, string Member)[] differing =
        [
            (new Lossy().Count(), "$._count"), (Of(new[] { new Lossy().Count() }), "$.Value[0]._count"),
            (new Stamped(), "$.Id"), (Of("a\uD83D"), "surrogate"), (Of<object>(Guid.AllBitsSet), "$.Value is a"),
            (Of(new HashSet<string>(StringComparer.OrdinalIgnoreCase)), "comparer"),
            (new StrictnessTests.Entity<object>().Raise("a"), "$._events"),
        ];
        (object Message, string Member)[] lossy =
        [
            (new Lossy { Lines = { "a" } }, "$.Lines"), (new Shapes.Secret(1), "$._count"),
            (new StrictnessTests.Entity<int>().Pay(150), "$._cents"),
            (Of(new TimeOnly(8, 15, 42)), "seconds of a TimeOnly"),
        ];
        var strict = new WritePolicy(IsStrict: true);

        await Assert.AllAsync(whole, async message => Assert.NotEmpty((await SerializeAsync(message, strict)).Bytes));
        await Assert.AllAsync(
            lossy, async row => Assert.Contains(row.Member, await RefusalAsync(row.Message, new(false))));
        await Assert.AllAsync(differing, async row =>
        {
            List<string> warnings = [];
            await SerializeAsync(row.Message, new WritePolicy(false, warnings.Add));
            Assert.Contains(row.Member, Assert.Single(warnings));
            Assert.Contains(row.Member, await RefusalAsync(row.Message, strict));
        });

        Task<Payload> SerializeAsync(object message, WritePolicy policy) =>
            ReminderMessage.SerializeAsync(system, message, policy, CancellationToken.None).AsTask();

        async Task<string> RefusalAsync(object message, WritePolicy policy) =>
            (await Assert.ThrowsAsync<NotSupportedException>(() => SerializeAsync(message, policy))).Message;
    }

    private static Box<T> Of<T>(T value) => new(value);

    public readonly record struct Id(Guid Value);

    public sealed record Box<T>(T Value);

    public sealed class Account
    {
        public int Balance { get; private set; }

        public string Computed => $"{Balance} {Guid.NewGuid()}";

        public static Account With(int balance) => new() { Balance = balance };
    }

    public sealed class Stamped
    {
        public Guid Id { get; } = Guid.NewGuid();
    }

    public sealed class Lossy
    {
        private int _count;

        public List<string> Lines { get; } = [];

        public bool IsCounted => _count > 0;

        [Newtonsoft.Json.JsonIgnore]
        public int Ignored { get; set; }

        public Lossy Count()
        {
            _count++;
            return this;
        }
    }
}
