using System.Globalization;
using System.Text;
using System.Text.Json;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Sql;

/// <summary>The kinds of all values of a column or of a JSON member, and the shapes of their own members.</summary>
internal sealed class ValueShape
{
    // The member that stands for the items of an array.
    private const string Items = "[]";

    // Each key of a dictionary inside a value is a member too.
    private const int MaxMembers = 256;
    private const int MaxShapes = 65_536;

    private readonly Dictionary<string, ValueShape> _members = [];
    private readonly ValueShape _column;
    private readonly ValueKinds _wholeNumbers;
    private readonly bool _hasTuples;
    private readonly ValueShape? _parent;
    private int _shapes;
    private long _objects;
    private long _occurrences;

    /// <param name="values">The values of a column.</param>
    /// <param name="hasTypedNumbers">Whether a number without a fraction is known to be an integer.</param>
    /// <param name="hasTuples">Whether its arrays are tuples, whose items have a type each.</param>
    /// <param name="isAkkaJson">Whether Akka.NET's default serializer wrote any of them.</param>
    public ValueShape(IEnumerable<object?> values, bool hasTypedNumbers, bool hasTuples, bool isAkkaJson)
    {
        IsAkkaJson = isAkkaJson;
        _hasTuples = hasTuples;
        _column = this;
        _wholeNumbers = hasTypedNumbers ? ValueKinds.Integer : ValueKinds.Whole;
        foreach (object? value in values)
        {
            Kinds |= value switch
            {
                null => ValueKinds.None,
                long number => KindOf(number),
                double number => KindOfReal(Encoding.UTF8.GetBytes(number.ToString(CultureInfo.InvariantCulture))),
                string json and ['{' or '[', ..] => ReadJson(json),
                string text => KindOf(text),
                _ => ValueKinds.OtherScalar,
            };
        }
    }

    private ValueShape(ValueShape parent)
    {
        _parent = parent;
        _column = parent._column;
        IsAkkaJson = parent.IsAkkaJson;
    }

    /// <summary>Whether nested objects have a <c>$type</c>, and members with a default value are omitted.</summary>
    public bool IsAkkaJson { get; }

    /// <summary>Whether some objects lack this member, possibly because it had its default value.</summary>
    public bool MayBeOmitted =>
        IsAkkaJson && _parent is not null && (_occurrences < _parent._objects || _parent.MayBeOmitted);

    public ValueKinds Kinds { get; private set; }

    /// <summary>The name of the only member, if the values look like typed ids; otherwise null.</summary>
    public string? IdMember => IsOnly(ValueKinds.Object) && _members.Count == 1
        && _members.Values.Single().IsOnly(ValueKinds.Scalars) ? _members.Keys.Single() : null;

    public IEnumerable<ValueShape> Descendants =>
        _members.Values.SelectMany(member => member.Descendants.Prepend(member));

    /// <summary>The shape of a member that no value has.</summary>
    public ValueShape AbsentMember() => new(this);

    public bool Has(ValueKinds kinds) => (Kinds & kinds) != 0;

    public bool IsOnly(ValueKinds kinds) => Has(kinds) && !Has(~kinds);

    public ValueShape? Find(IEnumerable<string> path) => path.Aggregate((ValueShape?)this, (shape, name) =>
        shape?._members.GetValueOrDefault(name.All(char.IsDigit) && shape._members.ContainsKey(Items) ? Items : name));

    private static ValueKinds KindOf(string text) =>
        Guid.TryParseExact(text, "D", out _) ? ValueKinds.Guid : TimeText.KindOf(text);

    private static ValueKinds KindOfReal(ReadOnlySpan<byte> number)
    {
        int exponent = number.IndexOfAny("eE"u8);
        ReadOnlySpan<byte> digits = (exponent < 0 ? number : number[..exponent]).Trim("-0."u8);
        return (digits.Length - digits.Count((byte)'.')) switch
        {
            <= 15 => ValueKinds.Fraction,
            <= 17 => ValueKinds.Double,
            _ => ValueKinds.LongDecimal,
        };
    }

    private ValueKinds KindOf(long number) =>
        number is > -(1L << 53) and < 1L << 53 ? _column._wholeNumbers : ValueKinds.Integer;

    private ValueKinds ReadJson(string json)
    {
        try
        {
            var reader = new Utf8JsonReader(Encoding.UTF8.GetBytes(json), StoredJsonLimits.Reader);
            reader.Read();
            return Read(ref reader);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return ValueKinds.OtherScalar;
        }
    }

    private ValueKinds Read(ref Utf8JsonReader reader)
    {
        switch (reader.TokenType)
        {
            case JsonTokenType.StartObject:
                _objects++;
                while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
                {
                    string name = reader.GetString()!;
                    reader.Read();
                    ReadMember(name, ref reader);
                }

                return ValueKinds.Object;
            case JsonTokenType.StartArray:
                for (int i = 0; reader.Read() && reader.TokenType != JsonTokenType.EndArray; i++)
                {
                    ReadMember(_hasTuples ? $"{i}" : Items, ref reader);
                }

                return ValueKinds.Array;
            case JsonTokenType.Number:
                return reader.TryGetInt64(out long number) ? KindOf(number) : KindOfReal(reader.ValueSpan);
            case JsonTokenType.String:
                return KindOf(reader.GetString()!);
            default:
                return reader.TokenType == JsonTokenType.Null ? ValueKinds.None : ValueKinds.OtherScalar;
        }
    }

    private void ReadMember(string name, ref Utf8JsonReader reader)
    {
        if (!_members.TryGetValue(name, out ValueShape? member))
        {
            if (name == "$type" || _members.Count == MaxMembers || _column._shapes == MaxShapes)
            {
                reader.Skip();
                return;
            }

            _column._shapes++;
            _members[name] = member = new ValueShape(this);
        }

        member._occurrences++;
        member.Kinds |= member.Read(ref reader);
    }
}
