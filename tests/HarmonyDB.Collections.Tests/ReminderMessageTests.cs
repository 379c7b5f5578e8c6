using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using HarmonyDB.Hosting;

namespace HarmonyDB.Collections.Tests;

public sealed class ReminderMessageTests
{
    [Fact]
    public void Message_IsRefusedIfItLosesShownData_AndByStrictIfItDiffers()
    {
        using var system = ActorSystem.Create("messages", "akka.loglevel = ERROR");
        object[] whole =
        [
            "text", 1, new byte[] { 1 }, Account.With(100), Of(new Id(Guid.NewGuid())), Of((1, "a")), Of(1.5m),
            Of(DateTimeOffset.UtcNow), Of(DateTime.UtcNow), Of(DayOfWeek.Friday), Of(new Uri("urn:a")),
            Of<object>(Account.With(1)), Of(system.DeadLetters), Of(ImmutableList.Create(1, 2)), Of<int?>(null),
            Of(new HashSet<string> { "a", "b" }), Of(new ConcurrentDictionary<string, int> { ["a"] = 1, ["b"] = 2 }),
            Of<IReadOnlyList<string>>(new List<string> { "a" }), new Lossy { Ignored = 1 }, Of(long.MaxValue),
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
        ];
        var strict = new Strictness(IsStrict: true);

        Assert.All(whole, message => Assert.NotEmpty(ReminderMessage.Serialize(system, message, strict).Bytes));
        Assert.All(lossy, row => Assert.Contains(row.Member, Refusal(row.Message, Strictness.Default)));
        Assert.All(differing, row =>
        {
            List<string> warnings = [];
            ReminderMessage.Serialize(system, row.Message, new Strictness(false, warnings.Add));
            Assert.Contains(row.Member, Assert.Single(warnings));
            Assert.Contains(row.Member, Refusal(row.Message, strict));
        });

        string Refusal(object message, Strictness strictness) =>
            Assert.Throws<NotSupportedException>(() => ReminderMessage.Serialize(system, message, strictness)).Message;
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
