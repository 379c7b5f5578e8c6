using System.Collections.Concurrent;
using System.Globalization;
using System.Reflection;
using HarmonyDB.Collections;
using Newtonsoft.Json;
using Newtonsoft.Json.Linq;
using Newtonsoft.Json.Serialization;

namespace HarmonyDB.Hosting;

/// <summary>What Akka.NET's JSON expects of a type.</summary>
internal sealed class TypedOutline(TypedOutline.Set outlines, JsonContract contract)
    : Outline(contract.UnderlyingType, StringComparer.OrdinalIgnoreCase)
{
    // What a converter writes may have typed objects anywhere inside it.
    private readonly bool _isOpaque = outlines.HasConverter(contract);

    public override OutlineMember[]? Members => field ??=
        contract is JsonObjectContract { ExtensionDataSetter: null } own && !_isOpaque ? Describe(own) : null;

    public override Outline? Element =>
        outlines.Of((_isOpaque ? null : CompleteContracts.ElementOf(contract)) ?? typeof(object));

    public override Outline? Key =>
        contract is JsonDictionaryContract { DictionaryKeyType: { } key } ? outlines.Of(key) : null;

    public override string? Discriminator => "$type";

    public override bool RewritesText => Type == typeof(DateTime) || base.RewritesText;

    public override Outline? Derived(string name) => outlines.Named(name);

    // Newtonsoft.Json converts a local time to this node's zone, so its text gets this zone's offset.
    public override string Rewrite(string text)
    {
        if (Type != typeof(DateTime))
        {
            return base.Rewrite(text);
        }

        if (LocalTimeConverter.ClockTimeOf(text) is not { } clock
            || (DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, out var time)
                && time.LocalDateTime == clock))
        {
            return text;
        }

        // A time that this zone skips keeps its clock time only without an offset.
        bool isSkipped = clock.ToUniversalTime().ToLocalTime() != clock;
        return (isSkipped ? new DateTime(clock.Ticks) : clock).ToString("O", CultureInfo.InvariantCulture);
    }

    private OutlineMember[] Describe(JsonObjectContract own) =>
    [
        .. from property in own.Properties.Concat(own.CreatorParameters)
            .DistinctBy(each => each.PropertyName, StringComparer.OrdinalIgnoreCase)
           let parameter = own.CreatorParameters.GetClosestMatchProperty(property.PropertyName!)
           let isRead = !property.Ignored && (property.Writable || parameter is not null)
           let type = property.PropertyType!
           select new OutlineMember(
               property.UnderlyingName!, property.PropertyName!, type, () => ValueOf(property, isRead))
           {
               FormerNames = FormerNamesOf(
                   TypeFields.MembersOf(Type).FirstOrDefault(member => member.Name == property.UnderlyingName)),
               IsExpected = isRead && property.Readable && property.ShouldSerialize is null,
               IsOnlyRead = isRead && !property.Readable,
               IsParameter = parameter is not null,
               Default = isRead && parameter is not null ? DefaultOf(parameter, property) : null,
           },
    ];

    private Outline? ValueOf(JsonProperty property, bool isRead) => isRead
        ? outlines.Of(property.Converter is null or ValueBox ? property.PropertyType! : typeof(object))
        : null;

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
            || serializer.Converters.Any(converter => converter.CanConvert(contract.UnderlyingType));

        public string Write(object value) => write(value);

        private TypedOutline Create(Type type) =>
            new(this, serializer.ContractResolver.ResolveContract(Nullable.GetUnderlyingType(type) ?? type));
    }
}
