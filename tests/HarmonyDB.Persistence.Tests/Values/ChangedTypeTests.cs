using System.Collections.Immutable;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.Serialization;
using System.Text;
using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence.Sql;
using HarmonyDB.Testing;
using Newtonsoft.Json;
using Newtonsoft.Json.Converters;
using Xunit;
using Json = System.Text.Json;

namespace HarmonyDB.Persistence.Tests;

/// <summary>The table of docs/guide/changing-types.md, for each way in which a value can have been stored.</summary>
[Collection(nameof(RunsAlone))]
public sealed class ChangedTypeTests : IDisposable
{
    private readonly ActorSystem _system = ActorSystem.Create("changes", "akka.loglevel = OFF");

    public enum Form
    {
        Released,
        Plain,
        Typed,
        Document,
    }

    public enum Stage
    {
        Placed,
        Paid,
        Cancelled,
    }

    public enum LaterStage
    {
        Placed,
        Reserved,
        Paid,
        [FormerName("Cancelled")]
        Withdrawn,
    }

    public enum ShorterStage
    {
        Placed,
        Paid,
    }

    public static TheoryData<Form> Forms => [.. Enum.GetValues<Form>()];

    public static TheoryData<Form> NewForms => [Form.Plain, Form.Typed, Form.Document];

    public static TheoryData<Form> EventForms => [Form.Released, Form.Plain, Form.Typed];

    [Theory]
    [MemberData(nameof(Forms))]
    public void AddedMember_HasItsDefault(Form form)
    {
        // The release left out a 0, so an absent number may have been that.
        int parts = form == Form.Released ? 0 : 1;

        Assert.Equal(new Added("ada", 70, "EUR", parts), ReadAs<Added>(new Paid("ada", 70), form));
    }

    [Theory]
    [MemberData(nameof(Forms))]
    public void RemovedMember_IsIgnored(Form form) =>
        Assert.Equal(new Dropped("ada"), ReadAs<Dropped>(new Paid("ada", 70), form));

    [Theory]
    [MemberData(nameof(Forms))]
    public void RenamedMember_IsUnreadable_UntilItHasItsFormerName(Form form)
    {
        var paid = new Paid("ada", 70);

        Assert.Contains("[FormerName(\"Euros\")]", Failure(() => ReadAs<Renamed>(paid, form)));
        Assert.Contains("[FormerName(\"Euros\")]", Failure(() => ReadAs<RenamedProperty>(paid, form)));
        Assert.Contains("[FormerName(\"Customer\")]", Failure(() => ReadAs<Validated>(paid, form)));
        Assert.Contains("Euros", Failure(() => ReadAs<Box<Renamed[]>>(new Box<Paid[]>([paid]), form, typeof(Renamed))));
        Assert.Equal(new Mapped("ada", 70), ReadAs<Mapped>(paid, form));
        Assert.Equal(
            [new Mapped("ada", 70)], ReadAs<Box<Mapped[]>>(new Box<Paid[]>([paid]), form, typeof(Mapped)).Value);
    }

    [Theory]
    [MemberData(nameof(Forms))]
    public void RemovedBesideAdded_NeedsTheAttribute_IfTheyCouldBeOneMember(Form form)
    {
        Assert.Equal(new Replaced("ada", 0), ReadAs<Replaced>(new Paid("ada", 70), form));
        Assert.Equal("web", ReadAs<OtherKind>(new Paid("ada", 70), form).Channel);
    }

    [Theory]
    [MemberData(nameof(Forms))]
    public void FormerName_ThatIsInUse_IsRefused(Form form) =>
        Assert.Contains("never used", Failure(() => ReadAs<Swapped>(new Paid("ada", 70), form)));

    [Theory]
    [MemberData(nameof(NewForms))]
    public void Enum_KeepsItsMember(Form form)
    {
        Assert.Equal(LaterStage.Paid, ReadStage<LaterStage>(Stage.Paid));
        Assert.Equal(LaterStage.Withdrawn, ReadStage<LaterStage>(Stage.Cancelled));
        Assert.Contains("[FormerName]", Failure(() => ReadStage<ShorterStage>(Stage.Cancelled)));

        T ReadStage<T>(Stage stage)
            where T : notnull
        {
            var stored = new Box<Dictionary<Stage, Stage>>(new() { [stage] = stage });
            var read = ReadAs<Box<Dictionary<T, T>>>(stored, form).Value.Single();
            Assert.Equal(read.Key, read.Value);
            return read.Value;
        }
    }

    [Fact]
    public void Enum_ThatWasStoredAsANumber_IsRead()
    {
        Assert.Equal(Stage.Paid, ReadAs<Box<Stage>>(new Box<Stage>(Stage.Paid), Form.Released).Value);
        Assert.Equal(Stage.Paid, ValueCodec.Json<Box<Stage>>().Decode("""{"Value":1}"""u8).Value);
    }

    [Theory]
    [MemberData(nameof(EventForms))]
    public void RenamedType_IsUnreadable_UntilItHasItsFormerName(Form form)
    {
        Assert.Contains(
            "[FormerName(\"Shop.Gone\")]", Failure(() => Read(Stored(new Paid("ada", 70), form), "Shop.Gone, Shop")));
        Assert.Equal(new Moved("ada", 70), Read(Stored(new Paid("ada", 70), form), "Shop.Old.Payment, Shop"));
        Assert.Equal(new Moved("ada", 70), Read(Stored(new Paid("ada", 70), form), "Any.Outer+Cleared, Shop"));
        Assert.Equal(new Settled("ada", 70), Read(Stored(new Paid("ada", 70), form), "Shop.Billing.Paid, Shop"));
        Assert.Equal([new Moved("ada", 70)],
            (List<Moved>)Read(Stored(new List<Paid> { new("ada", 70) }, form), "Shop.Old.Payment, Shop"));
    }

    [Theory]
    [MemberData(nameof(EventForms))]
    public void AttributesOfAkkasJson_AlsoApplyToEventsFromBefore(Form form)
    {
        Annotated read = ReadAs<Annotated>(new Paid("ada", 70), form);

        Assert.Equal(("ada", 7000), (read.Payer, read.Cents));
    }

    [Theory]
    [MemberData(nameof(EventForms))]
    public void AttributesOfAkkasJson_AlsoApplyToPrivateMembers(Form form)
    {
        var paid = new Paid("ada", 70);

        Assert.Equal("ada 70", ReadAs<Encapsulated>(paid, form).ToString());
        Assert.Equal(new Contracted("ada", 70), ReadAs<Contracted>(paid, form));
        Assert.Null(ReadAs<Demanding>(paid, form).Tenant);
    }

    [Theory]
    [InlineData(Form.Released)]
    [InlineData(Form.Typed)]
    public void ParameterWithAnotherStoredName_KeepsItsValue(Form form)
    {
        Assert.Equal(new Shortened("USD"), Read<Shortened>(Stored(new Shortened("USD"), form)));
        Assert.Equal(new Shortened("EUR"), ReadAs<Shortened>(new Empty(), form));
    }

    [Theory]
    [InlineData(Form.Plain)]
    [InlineData(Form.Document)]
    public void AddedMember_OfARecordWithTwoConstructors_HasItsDefault(Form form) =>
        Assert.Equal(new Overloaded("ada", 70), ReadAs<Overloaded>(new Paid("ada", 70), form));

    [Theory]
    [MemberData(nameof(NewForms))]
    public void ValueThatDoesNotFitItsNewType_IsUnreadable(Form form)
    {
        Failure(() => ReadAs<Box<int>>(new Box<double>(2.7), form));
        Failure(() => ReadAs<Box<int>>(new Box<decimal>(2.7m), form));
        Failure(() => ReadAs<Box<int>>(new Box<int?>(null), form));
        Assert.Contains("[FormerName(\"Value\")]", Failure(() => ReadAs<Voucher>(new Box<string?>(null), form)));
        Assert.Equal(2, ReadAs<Box<int>>(new Box<int?>(2), form).Value);
    }

    [Theory]
    [MemberData(nameof(Forms))]
    public void NumberOrList_ThatFitsItsNewType_IsRead(Form form)
    {
        var stored = new Narrow(5, 6, 7, 1.10m, 1.5f, 8, 1, [1, 2], [3], [4]);

        Assert.Equivalent(
            new Wide(5, 6, 7, 1.10m, 1.5, 8, Stage.Paid, [1, 2], [3], [4]), ReadAs<Wide>(stored, form), strict: true);
        Failure(() => ReadAs<Box<long>>(new Box<decimal>(2.7m), form));
    }

    [Theory]
    [MemberData(nameof(NewForms))]
    public void RenamedEnumMember_IsRead_ThroughTheConverterOfItsProperty(Form form)
    {
        Assert.Equal(LaterStage.Withdrawn, ReadAs<ByJson>(new Box<Stage>(Stage.Cancelled), form).Value);
        Assert.Equal(LaterStage.Withdrawn, ReadAs<ByNewtonsoft>(new Box<Stage>(Stage.Cancelled), form).Value);
    }

    [Fact]
    public void RenamedMembers_AreFound_UnderTheOptionsOfAWebApi()
    {
        var options = new Json.JsonSerializerOptions(Json.JsonSerializerDefaults.Web)
        {
            DefaultIgnoreCondition = Json.Serialization.JsonIgnoreCondition.WhenWritingNull,
            Converters = { new Json.Serialization.JsonStringEnumConverter(Json.JsonNamingPolicy.SnakeCaseLower) },
        };

        Assert.Contains("[FormerName(\"payer\")]", Failure(() => Decode<Paid>("""{"payer":"ada","euros":70}"""u8)));
        Assert.Null(Decode<Box<string?>>("""{"added":"later"}"""u8).Value);
        Assert.Equal(LaterStage.Withdrawn, Decode<Box<LaterStage>>("""{"value":"cancelled"}"""u8).Value);

        T Decode<T>(ReadOnlySpan<byte> json) => ValueCodec.Json<T>(options).Decode(json);
    }

    [Theory]
    [MemberData(nameof(Forms))]
    public void AddedProperty_ThatConvertsAnother_NeedsNothing(Form form) =>
        Assert.Equal(7000, ReadAs<Converting>(new Paid("ada", 70), form).Cents);

    [Fact]
    public void FormerName_IsFound_InAnAssemblyThatIsNamedLikeAkkas()
    {
        var assembly = new PersistedAssemblyBuilder(new("Akka.Shop"), typeof(object).Assembly);
        TypeBuilder type = assembly.DefineDynamicModule("Akka.Shop").DefineType("Shop.Opened", TypeAttributes.Public);
        type.SetCustomAttribute(new(typeof(FormerNameAttribute).GetConstructors()[0], ["Shop.Founded"]));
        type.CreateType();
        using var image = new MemoryStream();
        assembly.Save(image);
        Assembly.Load(image.ToArray());

        Assert.Equal("Shop.Opened", TypeNames.Resolve("Shop.Founded, Akka.Shop").FullName);
    }

    [Theory]
    [MemberData(nameof(EventForms))]
    public void LocalTime_KeepsItsInstant_IfTheMoveBackRunsInAnotherZone(Form form)
    {
        using var zone = new LocalZone("Etc/UTC");
        var written = new Box<DateTime>(new(2026, 1, 8, 10, 0, 0, DateTimeKind.Local));
        (int serializer, string manifest, byte[] bytes) = Stored(written, form);

        zone.Use("Europe/Vienna");
        StoredPayload row = new ConvertedPayloads(() => _system).ForSql(new(serializer, manifest, bytes), "a");

        zone.Use("Etc/UTC");
        Assert.Equal(written, _system.Serialization.Deserialize(row.Bytes.ToArray(), row.SerializerId, ""));
    }

    [Fact]
    public void PlainMember_ThatTheTypeLacks_GoesToItsExtensionData() =>
        Assert.Equal("70", $"{ReadAs<Extensible>(new Paid("ada", 70), Form.Plain).Others["Euros"]}");

    [Fact]
    public void PlainMember_ThatHasBecomeAnObject_IsUnreadable()
    {
        var paid = new Paid("ada", 70);

        Assert.Contains("former type", Failure(() => ReadAs<Untyped>(new Box<Paid>(paid), Form.Plain)));
        Assert.Contains("former type", Failure(() => ReadAs<UntypedList>(new Box<Paid[]>([paid]), Form.Plain)));
    }

    [Fact]
    public void RemovedMember_WithAnObjectThatAnotherShares_IsUnreadable()
    {
        var paid = new Paid("ada", 70);

        Assert.Contains("shares", Failure(() => ReadAs<OnlySecond>(new Both(paid, paid), Form.Typed)));
    }

    [Theory]
    [MemberData(nameof(Forms))]
    public void LocalTime_KeepsItsClockTime_InEveryZone(Form form)
    {
        using var zone = new LocalZone("Europe/Vienna");
        DateTime[] times =
        [
            new(2026, 1, 8, 0, 0, 0, DateTimeKind.Local),
            new DateTime(2026, 10, 25, 0, 30, 0, DateTimeKind.Utc).ToLocalTime(),
            new DateTime(2026, 10, 25, 1, 30, 0, DateTimeKind.Utc).ToLocalTime(),
            new(2026, 3, 8, 2, 30, 0, DateTimeKind.Local),
        ];
        Payload stored = Stored(new Box<DateTime[]>(times), form);

        Assert.Equal(times.Select(time => time.ToUniversalTime()), Times().Select(time => time.ToUniversalTime()));
        foreach (string other in (string[])["Etc/UTC", "America/Halifax"])
        {
            zone.Use(other);
            Assert.Equal(times, Times());
        }

        DateTime[] Times() => Read<Box<DateTime[]>>(stored).Value;
    }

    public void Dispose() => _system.Dispose();

    private static string Failure(Func<object> read) => Assert.ThrowsAny<Exception>(read).Message;

    private static Payload Replace(Payload stored, string old, string current) => stored with
    {
        Manifest = stored.Manifest.Replace(old, current, StringComparison.Ordinal),
        Bytes = Encoding.UTF8.GetBytes(
            Encoding.UTF8.GetString(stored.Bytes).Replace(old, current, StringComparison.Ordinal)),
    };

    // Reads a value as if its type had become another one.
    private T ReadAs<T>(object value, Form form, Type? inPlaceOfPaid = null)
    {
        Payload stored = Replace(Stored(value, form), TypeNames.Of(value.GetType()), TypeNames.Of(typeof(T)));
        if (typeof(T).GenericTypeArguments is [var content])
        {
            stored = Replace(stored, TypeNames.Of(value.GetType().GenericTypeArguments[0]), TypeNames.Of(content));
        }

        return Read<T>(
            inPlaceOfPaid is null ? stored : Replace(stored, typeof(Paid).FullName!, inPlaceOfPaid.FullName!));
    }

    private T Read<T>(Payload stored) => stored.SerializerId == 0
        ? ValueCodec.Json<T>().Decode(stored.Bytes)
        : (T)PayloadCodec.Of(_system).Read(stored.SerializerId, stored.Manifest, stored.Bytes);

    private object Read(Payload stored, string nameOfPaid) =>
        Read<object>(Replace(stored, TypeNames.Of(typeof(Paid)), nameOfPaid));

    private Payload Stored(object value, Form form)
    {
        var akka = (Akka.Serialization.NewtonSoftJsonSerializer)_system.Serialization.FindSerializerFor(value);
        return form switch
        {
            Form.Released => new(SerializerIds.AkkaJson, "", akka.ToBinary(value)),
            Form.Typed => new(SerializerIds.TypedJson, "",
                new TypedJson((ExtendedActorSystem)_system, akka, isComplete: true).Write(value)),
            Form.Plain => PayloadCodec.Of(_system).Write(value, null, true, WritePolicy.Default),
            _ => new(0, "", PlainType.Of(value.GetType())!.Write(value)),
        };
    }

    public sealed record Box<T>(T Value);

    public sealed record Paid(string Customer, long Euros);

    public sealed record Added(string Customer, long Euros, string Currency = "EUR", int Parts = 1)
    {
        public string Channel { get; init; } = "web";
    }

    public sealed record Narrow(
        int A, int B, int C, decimal D, float E, long F, int G, int[] H, List<int> I, List<int> J);

    public sealed record Wide(
        long A, int? B, decimal C, decimal? D, double E, decimal F, Stage G, List<int> H, IReadOnlyList<long> I,
        ImmutableArray<int> J);

    public sealed record ByJson(
        [property: Json.Serialization.JsonConverter(typeof(Json.Serialization.JsonStringEnumConverter))]
        LaterStage? Value);

    public sealed record ByNewtonsoft([property: JsonConverter(typeof(StringEnumConverter))] LaterStage Value);

    public sealed class Converting
    {
        public long Euros { get; set; }

        public long Cents { get => Euros * 100; set => Euros = value / 100; }
    }

    public sealed record Dropped(string Customer);

    public sealed record Renamed(string Customer, long Price);

    public sealed record RenamedProperty
    {
        public string? Customer { get; init; }

        public long Price { get; init; }
    }

    public sealed record Validated(string Payer, long Euros)
    {
        public string Payer { get; } = Payer ?? throw new ArgumentNullException(nameof(Payer));
    }

    public sealed record Mapped([FormerName("Customer")] string Payer, [property: FormerName("Euros")] long Price);

    [RemovedMember("Euros")]
    public sealed record Replaced(string Customer, int Parts);

    public sealed record OtherKind(string Customer)
    {
        public string Channel { get; init; } = "web";
    }

    public sealed record Swapped([FormerName("Euros")] long Price, long Euros);

    [FormerName("Shop.Billing.Paid")]
    public sealed record Settled([FormerName("Customer")] string Payer, long Euros, string Currency = "EUR");

    [FormerName("Shop.Old.Payment")]
    [FormerName("Cleared")]
    public sealed record Moved(string Customer, long Euros);

    public sealed record Empty;

    public sealed record Extensible(string Customer)
    {
        [System.Text.Json.Serialization.JsonExtensionData]
        public Dictionary<string, object> Others { get; init; } = [];
    }

    public sealed record Untyped(object Value);

    public sealed record UntypedList(List<object> Value);

    public sealed record Shortened([property: JsonProperty("cur")] string Currency = "EUR");

    public sealed record Voucher
    {
        public string? Code { get; init; } = "WELCOME";
    }

    public sealed record Overloaded(string Customer, long Euros, string Currency = "EUR", Stage? Stage = Stage.Paid)
    {
        public Overloaded(long euros)
            : this("", euros)
        {
        }

        public bool IsActive { get; init; } = true;
    }

    public sealed record Demanding(string Customer, long Euros)
    {
        public required string Tenant { get; init; }
    }

    [DataContract]
    public sealed record Contracted(
        [property: DataMember(Name = "Customer")] string Payer, [property: DataMember] long Euros);

    public sealed class Encapsulated
    {
        [JsonProperty("Euros")]
        private readonly long _euros = -1;

        public string Payer { get; set; } = "";

        [JsonProperty("Customer")]
        private string FormerPayer { set => Payer = value; }

        public override string ToString() => $"{Payer} {_euros}";
    }

    public sealed record Both(Paid First, Paid Second);

    public sealed record OnlySecond(Paid Second);

    public sealed record Annotated([property: JsonProperty("Customer")] string Payer, long Euros)
    {
        [IgnoreDataMember]
        public long Cents { get; private set; }

        [OnDeserialized]
        private void Compute(StreamingContext context) => Cents = Euros * 100;
    }
}
