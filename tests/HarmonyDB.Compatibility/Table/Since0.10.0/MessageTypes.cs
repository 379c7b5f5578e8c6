using System.Runtime.Serialization;
using Akka.Actor;
using Newtonsoft.Json;
using Newtonsoft.Json.Converters;

namespace HarmonyDB.Compatibility;

// Types of the lending library's events, snapshots, reminders and documents. Stored data contains their names.
internal enum Condition
{
    New,
    Worn,

    [EnumMember(Value = "beyond-repair")]
    Ruined = 7,
}

[Flags]
internal enum Privileges : long
{
    None = 0,
    Borrow = 1,
    Reserve = 2,
    Archive = 1L << 40,
}

internal sealed record Closed;

internal sealed record Reserved(string Title, IActorRef ReplyTo) : INotice;

internal sealed record Exchanged(Book Returned, Book Taken, List<Book> History);

internal sealed record Inspected(Condition Condition, Condition? Earlier, Privileges Needs, DayOfWeek[] Days);

internal sealed record Unset(
    int Count, long Total, decimal Amount, bool IsPaid, string? Note, int? Floor, Condition Condition, Guid Card,
    DateTime Time, TimeSpan Period, Book? Book, List<int>? Pages);

internal sealed record Envelope<TKey, TBody>(TKey Key, TBody Body);

internal sealed record Renamed(
    [property: JsonProperty("isbn")] string Number, [property: JsonProperty("n")] int Copies);

internal sealed record Graded([property: JsonConverter(typeof(StringEnumConverter))] Condition Condition);

internal sealed record Labelled([property: JsonConverter(typeof(IsbnConverter))] Isbn Isbn);

internal static class Desks
{
    internal sealed record Opened(int Number);
}

internal sealed class Receipt
{
    public string? Reader;
    public decimal Amount;
}

internal sealed class Transfer(string branch, int copies)
{
    public string Branch { get; } = branch;

    public int Copies { get; } = copies;
}

internal sealed record Donation
{
    public required string Donor { get; init; }

    public int Boxes { get; init; } = 1;
}

internal sealed class Deposit
{
    public Deposit(decimal euros)
        : this((long)(euros * 100))
    {
    }

    [JsonConstructor]
    private Deposit(long cents) => Cents = cents;

    public long Cents { get; }

    [JsonIgnore]
    public decimal Euros => Cents / 100m;
}

[JsonObject(MemberSerialization.OptIn)]
internal sealed class Locker
{
    [JsonProperty("code")]
    private string? _code;

    public bool IsLocked => _code is not null;

    public void Lock(string code) => _code = code;
}

internal sealed class Quota
{
    [JsonProperty(DefaultValueHandling = DefaultValueHandling.Include)]
    public int Loans { get; set; } = 5;

    [JsonProperty(NullValueHandling = NullValueHandling.Include, DefaultValueHandling = DefaultValueHandling.Include)]
    public string? Branch { get; set; } = "main";

    [System.ComponentModel.DefaultValue(true)]
    public bool MayRenew { get; set; } = true;
}

[DataContract]
internal sealed class Visit
{
    [DataMember(Name = "who")]
    public string? Reader { get; set; }
}

internal sealed class IsbnConverter : JsonConverter<Isbn>
{
    public override void WriteJson(JsonWriter writer, Isbn value, JsonSerializer serializer) =>
        writer.WriteValue($"isbn:{value.Digits}");

    public override Isbn ReadJson(
        JsonReader reader, Type objectType, Isbn existingValue, bool hasExistingValue, JsonSerializer serializer) =>
        new(((string)reader.Value!)["isbn:".Length..]);
}
