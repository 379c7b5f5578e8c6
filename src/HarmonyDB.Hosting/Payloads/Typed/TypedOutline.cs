using System.Collections.Concurrent;
using System.Globalization;
using System.Reflection;
using System.Text;
using HarmonyDB.Collections;
using Newtonsoft.Json;
using Newtonsoft.Json.Converters;
using Newtonsoft.Json.Linq;
using Newtonsoft.Json.Serialization;

namespace HarmonyDB.Hosting;

/// <summary>What Akka.NET's JSON expects of a type.</summary>
internal sealed class TypedOutline(TypedOutline.Set outlines, JsonContract contract, bool followsType = true)
    : Outline(contract.UnderlyingType, StringComparer.OrdinalIgnoreCase)
{
    // What a converter writes may have typed objects anywhere inside it.
    private readonly bool _isOpaque = outlines.HasConverter(contract);

    /// <summary>Whether it is a number that no converter of the application reads.</summary>
    private bool IsNumber { get; init; }

    /// <summary>The letter with which Akka.NET's JSON wraps it; null if that is a bare number.</summary>
    private char? Letter { get; init; }

    public override OutlineMember[]? Members => field ??=
        contract is JsonObjectContract { ExtensionDataSetter: null } own && !_isOpaque ? Describe(own) : null;

    public override Outline? Element => outlines.Of(
        _isOpaque || contract is JsonContainerContract { ItemConverter: not (null or ValueBox) }
            ? typeof(object)
            : CompleteContracts.ElementOf(contract) ?? typeof(object));

    public override Outline? Key =>
        contract is JsonDictionaryContract { DictionaryKeyType: { } key } ? outlines.Of(key) : null;

    public override string? Discriminator => followsType ? "$type" : null;

    public override bool RewritesText => Type == typeof(DateTime) || base.RewritesText;

    public override bool RoundsNumbers => Type.GetTypeCode(Type) is >= TypeCode.SByte and <= TypeCode.UInt64;

    public override Outline? Derived(string name) => outlines.Named(name);

    // Newtonsoft.Json converts a local time to this node's zone, so its text gets this zone's offset.
    public override string Rewrite(string text)
    {
        if (Type != typeof(DateTime))
        {
            return base.Rewrite(text);
        }

        if (LocalTimeConverter.ReadsInstants || LocalTimeConverter.ClockTimeOf(text) is not { } clock
            || (DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, out var time)
                && time.LocalDateTime == clock))
        {
            return text;
        }

        // A time that this zone skips keeps its clock time only without an offset.
        bool isSkipped = clock.ToUniversalTime().ToLocalTime() != clock;
        return (isSkipped ? new DateTime(clock.Ticks) : clock).ToString("O", CultureInfo.InvariantCulture);
    }

    // Akka.NET's converter gives a wrapped number its stored type, and reads no bare one as a decimal.
    public override string? RewriteNumber(char? letter, ReadOnlySpan<byte> digits) => (letter, Letter) switch
    {
        _ when !IsNumber || letter == Letter => null,
        (_, 'M') => $$"""{"$":"M{{Encoding.UTF8.GetString(digits)}}"}""",
        (null, _) => null,
        _ => Encoding.UTF8.GetString(digits),
    };

    // A list keeps all items of any other collection, which a set would not.
    public override string? RewriteClass(Outline stored) =>
        contract is JsonArrayContract && !_isOpaque && !stored.Type.IsAssignableTo(Type)
        && TypeFields.IsFramework(stored.Type) && stored.Key is null && Containers.ItemTypeOf(stored.Type) is not null
        && !Containers.HasComparer(Type)
        && Type.GetInterfaces().Append(Type).Any(face => face.Name is "IList`1" or "IReadOnlyList`1")
            ? TypeNames.Of(Type)
            : null;

    // A property that is stored under another name still fills the parameter of its own name.
    private static JsonProperty? ParameterOf(JsonObjectContract own, JsonProperty property) =>
        own.CreatorParameters.GetClosestMatchProperty(property.PropertyName!)
        ?? own.CreatorParameters.GetClosestMatchProperty(property.UnderlyingName!);

    private OutlineMember[] Describe(JsonObjectContract own)
    {
        IEnumerable<JsonProperty?> filled = own.Properties.Select(property => ParameterOf(own, property));
        return
        [
            .. own.Properties.Concat(own.CreatorParameters.Where(parameter => !filled.Contains(parameter)))
                .DistinctBy(each => each.PropertyName, StringComparer.OrdinalIgnoreCase)
                .Select(property => Describe(own, property)),
        ];
    }

    private OutlineMember Describe(JsonObjectContract own, JsonProperty property)
    {
        JsonProperty? parameter = ParameterOf(own, property);
        bool isRead = !property.Ignored && (property.Writable || parameter is not null);
        MemberInfo? member = TypeFields.MembersOf(Type).FirstOrDefault(each => each.Name == property.UnderlyingName);
        string[] alias = parameter?.PropertyName is { } name && own.Properties.GetClosestMatchProperty(name) is null
            ? [name]
            : [];
        return new(property.UnderlyingName!, property.PropertyName!, property.PropertyType!, Value)
        {
            FormerNames = [.. FormerNamesOf(member), .. alias],
            IsExpected = isRead && property.Readable && property.ShouldSerialize is null,
            IsOnlyRead = isRead && !property.Readable,
            IsParameter = parameter is not null,
            IsNullable = IsNullable(member),
            ReadsNullAsZero = isRead && outlines.IsComplete && property.Converter is null
                && Type.GetTypeCode(property.PropertyType) is not (TypeCode.Object or TypeCode.String),
            Default = isRead && parameter is not null ? DefaultOf(parameter, property) : null,
        };

        Outline? Value() => property switch
        {
            _ when !isRead => null,
            { Converter: not (null or ValueBox or StringEnumConverter) } => outlines.Of(typeof(object)),
            { ItemConverter: not (null or StringEnumConverter) } => outlines.ConvertedItems,
            _ => outlines.Of(property.PropertyType!),
        };
    }

    // Akka.NET's own writer leaves out null, 0 and false. So there, an absent parameter is new only if it cannot be
    // null.
    private string? DefaultOf(JsonProperty created, JsonProperty property)
    {
        ParameterInfo? parameter = Type.GetConstructors(TypeFields.Declared)
            .Where(constructor =>
                constructor.GetParameters().Length == ((JsonObjectContract)contract).CreatorParameters.Count)
            .SelectMany(constructor => constructor.GetParameters())
            .FirstOrDefault(each => each.Name == created.UnderlyingName);
        if (parameter is not { HasDefaultValue: true, DefaultValue: { } value } || property.Converter is not null
            || (property.DefaultValueHandling, property.NullValueHandling) is not (null, null))
        {
            return null;
        }

        bool isNeverNull = !parameter.ParameterType.IsValueType
            && new NullabilityInfoContext().Create(parameter).WriteState == NullabilityState.NotNull;
        if (!outlines.IsComplete && !isNeverNull)
        {
            return null;
        }

        // Only a number that is not nullable is wrapped.
        return Nullable.GetUnderlyingType(parameter.ParameterType) is null
            ? outlines.Write(value)
            : JsonConvert.ToString(value);
    }

    /// <summary>The outlines of one serializer's types. Thread-safe.</summary>
    /// <param name="serializer">Only its settings are used.</param>
    /// <param name="isComplete">Whether its writer has stored every member.</param>
    /// <param name="write">Gives the JSON of a constant.</param>
    internal sealed class Set(JsonSerializer serializer, bool isComplete, Func<object, string> write)
    {
        private const int MaxCachedNames = 16_384;

        private readonly ConcurrentDictionary<Type, TypedOutline?> _byType = new();
        private readonly ConcurrentDictionary<string, TypedOutline?> _byName = new();

        public bool IsComplete => isComplete;

        /// <summary>A collection whose items a converter has written, whatever its own class says of them.</summary>
        public TypedOutline ConvertedItems => field ??=
            new(this, serializer.ContractResolver.ResolveContract(typeof(object)), followsType: false);

        /// <summary>Null for raw JSON, whose text is the application's.</summary>
        public TypedOutline? Of(Type type) => _byType.GetOrAdd(
            type,
            static (type, set) => type.IsAssignableTo(typeof(JToken)) ? null : set.Create(type),
            this);

        /// <summary>The outline of a <c>$type</c>. The reader reports one that the program lacks.</summary>
        public TypedOutline? Named(string name)
        {
            if (_byName.TryGetValue(name, out TypedOutline? known))
            {
                return known;
            }

            int comma = name.IndexOf(',', name.LastIndexOf(']') + 1);
            try
            {
                Type type = comma < 0
                    ? serializer.SerializationBinder.BindToType(null, name)
                    : serializer.SerializationBinder.BindToType(name[(comma + 1)..].Trim(), name[..comma]);
                TypedOutline? outline = Of(ValueBox.ContentOf(type) ?? type);
                return _byName.Count < MaxCachedNames ? _byName.GetOrAdd(name, outline) : outline;
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                return null;
            }
        }

        public bool HasConverter(JsonContract contract) => contract.Converter is not null
            || contract.InternalConverter is not (null or KeyValuePairConverter)
            || serializer.Converters.Any(converter => converter.CanConvert(contract.UnderlyingType));

        public string Write(object value) => write(value);

        private TypedOutline Create(Type type)
        {
            JsonContract contract =
                serializer.ContractResolver.ResolveContract(Nullable.GetUnderlyingType(type) ?? type);
            JsonConverter? converter =
                contract.Converter ?? serializer.Converters.FirstOrDefault(each => each.CanConvert(type));
            return new(this, contract)
            {
                IsNumber = Type.GetTypeCode(contract.UnderlyingType) is >= TypeCode.SByte and <= TypeCode.Decimal
                    && (converter is null or StringEnumConverter || converter.CanConvert(typeof(object))),
                Letter = type == typeof(int) ? 'I' : type == typeof(float) ? 'F' : type == typeof(decimal) ? 'M' : null,
            };
        }
    }
}
