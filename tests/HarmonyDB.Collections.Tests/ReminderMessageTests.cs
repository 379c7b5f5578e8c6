using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using HarmonyDB.Hosting;

namespace HarmonyDB.Collections.Tests;

public sealed class ReminderMessageTests
{
    [Fact]
    public void Message_IsAcceptedOnlyIfItReadsBackWhole()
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
        (object Message, string Member)[] lossy =
        [
            (new Lossy { Lines = { "a" } }, "Lossy.Lines"), (new Lossy().Count(), "Lossy._count"),
            (Of(new[] { new Lossy().Count() }), ".Value[]._count"), (new Stamped(), "Stamped.Id"),
        ];

        Assert.All(whole, message => Assert.NotEmpty(MessageCheck.Serialize(system, message).Bytes));
        Assert.All(lossy, bad => Assert.Contains(
            bad.Member,
            Assert.Throws<NotSupportedException>(() => MessageCheck.Serialize(system, bad.Message)).Message));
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
