using System.Collections.Immutable;
using System.Runtime.Serialization;
using System.Text;
using System.Xml.Linq;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Serialization;
using Akka.Util;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using Newtonsoft.Json;
using Newtonsoft.Json.Linq;
using Xunit;
using static HarmonyDB.Client.SerializerIds;

namespace HarmonyDB.Persistence.Tests;

/// <summary>The form in which an event is stored, and what is refused.</summary>
public sealed class PayloadFormTests : IDisposable
{
    private const int Typed = SerializerIds.TypedJson;

    private readonly ActorSystem _system = ActorSystem.Create("forms", "akka.loglevel = OFF");

    public interface IPayment;

    [Fact]
    public void OrdinaryEvent_IsPlainJson()
    {
        Payload payload = Write(new Sold([1, 2], DayOfWeek.Friday, new(8, 15, 42)) { WantsMail = false });

        Assert.Equal((PlainJson, TypeNames.Of(typeof(Sold))), (payload.SerializerId, payload.Manifest));
        Assert.Equal("""{"Seats":[1,2],"Day":"Friday","At":"08:15:42","WantsMail":false}""", TextOf(payload));
        Assert.Equivalent(new Sold([1, 2], DayOfWeek.Friday, new(8, 15, 42)) { WantsMail = false }, Read(payload));
    }

    [Fact]
    public void WhatNeedsItsTypes_IsTypedJson_AndKeepsWhatAkkaLoses()
    {
        var mixed = new Mixed(new Card("1"), [1, 2], new(8, 15, 42)) { WantsMail = false };
        mixed.Headers["Accept"] = Guid.AllBitsSet;
        mixed.Headers["At"] = "2026-07-01T09:30:00Z";

        Mixed copy = Copy(mixed, Typed);

        Assert.Equal(RandomValues.Describe(mixed), RandomValues.Describe(copy));
        Assert.Equal(Guid.AllBitsSet, copy.Headers["accept"]);
    }

    [Fact]
    public void WhatAkkaKeeps_IsKept()
    {
        var card = new Card("1");
        Two<Card> shared = Copy(new Two<Card>(card, card), Typed);
        Assert.Same(shared.First, shared.Second);
        Assert.Equal(_system.DeadLetters, Copy(new Box<IActorRef>(_system.DeadLetters), Typed).Value);
        Assert.IsType<SortedSet<int>>(Copy(new Box<ISet<int>>(new SortedSet<int> { 1 }), Typed).Value);
        Assert.Equal("secret", Copy(new Login("secret"), Typed).Token);
        Assert.Equal(5, Copy(new Annotated(5), Typed).Twice() / 2);
        Assert.Equal(1.25m, Copy(new Rounded(1.25m), Typed).Amount);
        Assert.Same(Tier.Gold, Copy(new Customer(), AkkaJson).Tier);
        Assert.Equal(2, Copy(ImmutableDictionary<string, IPayment>.Empty.Add("a", card).Add("b", card), Typed).Count);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ValuesThatAkkaConverts_AreKept(bool mayUseNewForms)
    {
        IActorRef stopped = _system.ActorOf(Props.Empty);
        await stopped.GracefulStop(TimeSpan.FromMinutes(1));

        Assert.Equal(stopped.Path, Stored(new Box<IActorRef>(stopped)).Value.Path);
        Assert.Equal("1", Stored(new Box<XElement>(new("a", new XElement("b", 1)))).Value.Value);
        Assert.Equal([new Card("1")], Stored(new Converted { Cards = [new("1")] }).Cards);
        Assert.False(Stored(new Box<Option<int>>(Option<int>.None)).Value.HasValue);
        Assert.Equal(new Listed { Kept = 1 }, Stored(new Listed { Kept = 1, LeftOut = 2 }));
        Assert.Throws<NotSupportedException>(() => Stored(new Box<FailedException>(new("no stock"))));

        T Stored<T>(T value) => (T)Read(Write(value!, mayUseNewForms));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void EmptyStates_AreKept(bool mayUseNewForms)
    {
        Assert.Empty(((Basket)Read(Write(Basket.Empty, mayUseNewForms))).Items);
        Assert.Equal(new Labeled("a"), Read(Write(new Labeled("a"), mayUseNewForms)));
        Assert.Throws<NotSupportedException>(() => Write(new Box<Tier>(Tier.Gold), mayUseNewForms));
    }

    [Fact]
    public void SharedRecord_IsCopied_IfOnlyPlainJsonHoldsItsOwner()
    {
        Assert.Equal(new Twice<Card>(new("1")), Copy(new Twice<Card>(new("1")), PlainJson));
        Assert.Throws<NotSupportedException>(() => Write(new Twice<Dictionary<int, int>>([])));
    }

    [Fact]
    public void RecordsAndUnionsOfFSharp_ReadBackEqual() =>
        Assert.All(FSharpEvents.all, e => Assert.Equal(e, Read(Write(e))));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Refusal_NamesTheTypeTheMemberAndTheRemedy(bool mayUseNewForms)
    {
        string message =
            Assert.Throws<NotSupportedException>(() => Write(new Wallet().Add(500), mayUseNewForms)).Message;

        Assert.All([nameof(Wallet), "_cents", "[IgnoreDataMember]"], part => Assert.Contains(part, message));
        Assert.NotEmpty(Write(new Cached().Fill(), mayUseNewForms).Bytes);
    }

    [Fact]
    public void OldForm_IsRefusedIfAkkaWouldChangeIt()
    {
        var sold = new Sold([1, 2], DayOfWeek.Friday, new(8, 15, 42));
        Payload payload = Write(sold, mayUseNewForms: false);

        Assert.Equivalent(sold, _system.Serialization.Deserialize(payload.Bytes, payload.SerializerId, ""));
        Assert.Matches(
            "WantsMail.*remove the initializer",
            Assert.Throws<NotSupportedException>(() => Write(sold with { WantsMail = false }, false)).Message);
    }

    [Fact]
    public void WhatAkkaWroteAndCannotRead_IsRead()
    {
        Assert.Equal([1, 2], ReadAkkas(new Box<IReadOnlyList<int>>([1, 2])).Value);
        Assert.Equal([2], ReadAkkas(new Box<IEnumerable<int>>(Enumerable.Range(1, 2).Where(n => n > 1))).Value);
        Assert.Equal(70, ReadAkkas(Link.Of(70)).Length());

        T ReadAkkas<T>(T value) => (T)Read(new(AkkaJson, "", _system.Serialization.Serialize(value!)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Depth_HasOneLimit_WhichFitsASmallStack(bool isTyped)
    {
        Exception? failure = null;
        var thread = new Thread(() => failure = Record.Exception(Check), maxStackSize: 1 << 20);
        thread.Start();
        thread.Join();
        Assert.Null(failure);

        void Check()
        {
            Assert.Equal(StoredJsonLimits.MaxDepth, LengthOf(Read(Write(Chain(StoredJsonLimits.MaxDepth)))));
            foreach (int depth in (int[])[StoredJsonLimits.MaxDepth + 1, 200_000])
            {
                Assert.Contains("256 levels", Assert.Throws<NotSupportedException>(() => Write(Chain(depth))).Message);
                Assert.Throws<NotSupportedException>(() => Write(Chain(depth), mayUseNewForms: false));
            }

            string deep = string.Concat(Enumerable.Repeat("""{"Next":""", 200_000));
            Assert.ThrowsAny<Exception>(() => Read(Write(Chain(1)) with { Bytes = Encoding.UTF8.GetBytes(deep) }));
        }

        object Chain(int length) => isTyped
            ? Enumerable.Range(1, length - 1).Aggregate(new Box<object?>(null), (inner, _) => new(inner))
            : Link.Of(length);

        static int LengthOf(object? chain) =>
            chain is Box<object?> box ? 1 + LengthOf(box.Value) : (chain as Link)?.Length() ?? 0;
    }

    [Theory]
    [InlineData(typeof(System.Diagnostics.Process))]
    [InlineData(typeof(FileInfo))]
    [InlineData(typeof(List<FileInfo>))]
    [InlineData(typeof(Lazy<int>))]
    [InlineData(typeof(Launcher))]
    [InlineData(typeof(Box<Launcher>[]))]
    [InlineData(typeof(Recorder))]
    public void PlainManifest_ThatNamesNoData_CreatesNothing(Type type) => Assert.Contains(
        "is not created from stored data",
        Assert.Throws<SerializationException>(() => Read(new(PlainJson, TypeNames.Of(type), "{}"u8.ToArray())))
            .Message);

    [Fact]
    public void PlainJson_IgnoresStoredTypeNames()
    {
        string json = $$"""{"Value":{"$type":"{{TypeNames.Of(typeof(Launcher))}}","Value":"a"} }""";

        object read = Read(new(PlainJson, TypeNames.Of(typeof(Box<Box<string>>)), Encoding.UTF8.GetBytes(json)));

        Assert.Equal(new Box<Box<string>>(new("a")), read);
    }

    [Fact]
    public void ChoicesOfTheApplication_AreKept()
    {
        string binding = $"akka.actor.serialization-bindings {{ \"{TypeNames.Of(typeof(IPayment))}\" = json }}";
        using var system = ActorSystem.Create("chosen", ActorSystemSetup.Create(
            BootstrapSetup.Create().WithConfig($"akka.loglevel = OFF\n{binding}"),
            NewtonSoftJsonSerializerSetup.Create(settings => settings.Converters.Add(new Reversing()))));
        var codec = PayloadCodec.Of(system);

        Assert.Equal(AkkaJson, codec.Write(new Card("1"), null, true, WritePolicy.Default).SerializerId);
        Assert.Equal(AkkaJson, codec.Write(new Box<long>(1), "json", true, WritePolicy.Default).SerializerId);
        Assert.Equal(PlainJson, codec.Write(new Box<int>(1), null, true, WritePolicy.Default).SerializerId);
        Assert.Contains("\"cba\"", TextOf(codec.Write(new Box<Secret>(new("abc")), null, true, WritePolicy.Default)));
    }

    public void Dispose() => _system.Dispose();

    private static string TextOf(Payload payload) => Encoding.UTF8.GetString(payload.Bytes);

    private Payload Write(object value, bool mayUseNewForms = true) =>
        PayloadCodec.Of(_system).Write(value, null, mayUseNewForms, WritePolicy.Default);

    private object Read(Payload payload) =>
        PayloadCodec.Of(_system).Read(payload.SerializerId, payload.Manifest, payload.Bytes);

    private T Copy<T>(T value, int expectedForm)
    {
        Payload payload = Write(value!);
        Assert.Equal(expectedForm, payload.SerializerId);
        return (T)Read(payload);
    }

    public sealed record Box<T>(T Value);

    public sealed record Two<T>(T First, T Second);

    public sealed record Twice<T>(T First, T Second)
    {
        public Twice(T both)
            : this(both, both)
        {
        }
    }

    public sealed record Labeled(string Name, ImmutableArray<string> Tags = default);

    public sealed class Basket
    {
        public static readonly Basket Empty = new([]);

        [JsonConstructor]
        private Basket(ImmutableList<int> items) => Items = items;

        public ImmutableList<int> Items { get; }

        public Basket Add(int item) => new(Items.Add(item));
    }

    public sealed record Card(string Number) : IPayment;

    public sealed record Secret(string Text);

    public sealed record Sold(IReadOnlyList<int> Seats, DayOfWeek Day, TimeOnly At)
    {
        public bool WantsMail { get; init; } = true;
    }

    public sealed record Mixed(IPayment Payment, IReadOnlyList<int> Seats, TimeOnly At)
    {
        public Guid Id { get; } = Guid.NewGuid();

        public bool WantsMail { get; init; } = true;

        public Dictionary<string, object> Headers { get; } = new(StringComparer.OrdinalIgnoreCase);
    }

    public sealed record Login([property: System.Text.Json.Serialization.JsonIgnore] string Token);

    public sealed record Rounded(
        [property: System.Text.Json.Serialization.JsonConverter(typeof(Rounding))] decimal Amount);

    public sealed record Customer
    {
        public Tier Tier { get; } = Tier.Gold;
    }

    public sealed class Tier
    {
        public static readonly Tier Gold = new("gold");

        private Tier(string name) => Name = name;

        public string Name { get; }
    }

    public sealed record Link
    {
        public Link? Next { get; init; }

        public static Link Of(int length) =>
            Enumerable.Range(1, length - 1).Aggregate(new Link(), (inner, _) => new() { Next = inner });

        public int Length() => 1 + (Next?.Length() ?? 0);
    }

    public sealed class Annotated(int number)
    {
        [JsonProperty]
        private readonly int _number = number;

        public int Twice() => 2 * _number;
    }

    public sealed class Wallet
    {
        private long _cents;

        public Wallet Add(long cents)
        {
            _cents += cents;
            return this;
        }
    }

    public sealed class Cached
    {
        [IgnoreDataMember]
        private int _hits;

        public Cached Fill()
        {
            _hits++;
            return this;
        }
    }

    public sealed class Launcher
    {
        public string Command
        {
            set => throw new InvalidOperationException($"{this} has run {value}.");
        }
    }

    private sealed class Rounding : System.Text.Json.Serialization.JsonConverter<decimal>
    {
        public override decimal Read(
            ref System.Text.Json.Utf8JsonReader reader, Type type, System.Text.Json.JsonSerializerOptions options) =>
            reader.GetDecimal();

        public override void Write(
            System.Text.Json.Utf8JsonWriter writer, decimal value, System.Text.Json.JsonSerializerOptions options) =>
            writer.WriteNumberValue(Math.Round(value));
    }

    private sealed class Reversing : JsonConverter<Secret>
    {
        public override Secret ReadJson(JsonReader reader, Type type, Secret? old, bool hasOld, JsonSerializer json) =>
            new(string.Concat(((string)reader.Value!).Reverse()));

        public override void WriteJson(JsonWriter writer, Secret? value, JsonSerializer json) =>
            writer.WriteValue(string.Concat(value!.Text.Reverse()));
    }

    [DataContract]
    public sealed record Listed
    {
        [DataMember]
        public int Kept { get; init; }

        public int LeftOut { get; init; }
    }

    public sealed class FailedException(string text) : Exception(text);

    public sealed record Converted
    {
        [JsonProperty(ItemConverterType = typeof(CardConverter))]
        public List<Card> Cards { get; init; } = [];
    }

    public sealed class CardConverter : JsonConverter<Card>
    {
        public override void WriteJson(JsonWriter writer, Card? value, JsonSerializer serializer) =>
            new JObject { ["n"] = value!.Number }.WriteTo(writer);

        public override Card ReadJson(
            JsonReader reader, Type objectType, Card? existingValue, bool hasExistingValue,
                JsonSerializer serializer) =>
            new((string)JObject.Load(reader)["n"]!);
    }
}
