using System.Collections.Concurrent;
using System.ComponentModel.DataAnnotations;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace HarmonyDB.Collections;

/// <summary>How one type maps to JSON under one set of options. It is analysed once, and is thread-safe.</summary>
internal sealed class Shape
{
    private static readonly ConditionalWeakTable<JsonSerializerOptions, Shape> Roots = [];

    private readonly ConcurrentDictionary<Type, Shape> _shapes;
    private readonly JsonTypeInfo _layout;
    private readonly Dictionary<string, ShapeMember>.AlternateLookup<ReadOnlySpan<char>> _byName;
    private bool? _hasEnums;
    private bool? _leavesOutMembers;

    private Shape(Type type, CodecOptions options, ConcurrentDictionary<Type, Shape> shapes)
    {
        _shapes = shapes;
        Options = options;
        Contract = options.Complete.GetTypeInfo(type);
        Type? stored = ContainerConverters.StoredTypeOf(Contract.Converter);
        _layout = stored is null ? Contract : options.Complete.GetTypeInfo(stored);
        HasOwnConverter = _layout.Converter is not (BigIntegerConverter or LocalTimeConverter)
            && _layout.Converter.GetType().Assembly != typeof(JsonConverter).Assembly;
        Members =
        [
            .. from property in Contract.Properties
               where !UnknownMemberCounter.Is(property)
               select new ShapeMember(this, property),
        ];
        _byName = Members.ToDictionary(member => member.Property.Name, NameComparer)
            .GetAlternateLookup<ReadOnlySpan<char>>();
        HandlesUnknownMembers = UnknownMemberCounter.HandlesUnknownMembers(Contract);
    }

    public CodecOptions Options { get; }

    public JsonTypeInfo Contract { get; }

    public Type Type => Contract.Type;

    public JsonTypeInfoKind Kind => _layout.Kind;

    /// <summary>Whether a converter of the program stores the type. It is trusted, and its JSON is opaque.</summary>
    public bool HasOwnConverter { get; }

    /// <summary>Whether the type collects or rejects unknown members itself.</summary>
    public bool HandlesUnknownMembers { get; }

    public ShapeMember[] Members { get; }

    /// <summary>The members that identify an object: those marked [Key], or else the one named Id.</summary>
    public ShapeMember[] Ids => field ??= Array.FindAll(Members, member => member.IsKey) is [_, ..] keys
        ? keys
        : Array.FindAll(Members, member => member.Name.Equals("Id", StringComparison.OrdinalIgnoreCase));

    /// <summary>The elements of an array, or the values of a dictionary.</summary>
    public Shape Element => field ??= Of(_layout.ElementType!);

    /// <summary>The keys of a dictionary; null for other types.</summary>
    public Shape? Key => field ??= _layout.KeyType is { } key ? Of(key) : null;

    /// <summary>What a collection enumerates: for a dictionary, pairs.</summary>
    public Shape Item => field ??= Of(Containers.ItemTypeOf(Type) ?? _layout.ElementType!);

    /// <summary>Whether the type promises its items and no class, as IReadOnlyList does.</summary>
    public bool IsAnyCollection =>
        Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary && Type.IsAbstract;

    public JsonLayout Layout => field ??= new JsonLayout(this, Type);

    public TypeState State => field ??= new TypeState(this);

    public JsonOutline Outline => field ??= new JsonOutline(this);

    public ShapeReader Reader => field ??= new ShapeReader(this);

    public StringComparer NameComparer =>
        Contract.Options.PropertyNameCaseInsensitive ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal;

    public JsonReaderOptions ReaderOptions => new()
    {
        MaxDepth = Contract.Options.MaxDepth,
        AllowTrailingCommas = Contract.Options.AllowTrailingCommas,
        CommentHandling = Contract.Options.ReadCommentHandling,
    };

    /// <summary>This shape, and those of all values that can be stored inside it.</summary>
    public IReadOnlyCollection<Shape> Reachable => field ??= FindReachable();

    /// <summary>Whether it has an enum that was stored as a number before cluster version 10.</summary>
    public bool HasEnums => _hasEnums ??= Reachable.Any(shape => EnumNameConverter.AppliesTo(shape.Type));

    /// <summary>Whether it, or a type inside it, has data that is not stored.</summary>
    public bool LeavesOutMembers => _leavesOutMembers ??= Reachable.Any(shape => shape.State.LeavesOutFields);

    /// <summary>The member that names the subclass; null without declared polymorphism.</summary>
    public string? Discriminator => Contract.PolymorphismOptions?.TypeDiscriminatorPropertyName;

    public static Shape Of(Type type, JsonSerializerOptions given) =>
        Roots.GetValue(given, static given => new Shape(typeof(object), new CodecOptions(given), new())).Of(type);

    /// <summary>The shape of another type under the same options. A nullable struct has the struct's.</summary>
    public Shape Of(Type type) => _shapes.GetOrAdd(
        type,
        static (type, other) =>
        {
            var shape = new Shape(type, other.Options, other._shapes);
            return !shape.HasOwnConverter && Nullable.GetUnderlyingType(type) is { } inner ? other.Of(inner) : shape;
        },
        this);

    public ShapeMember? Find(ReadOnlySpan<char> name) => _byName.TryGetValue(name, out var member) ? member : null;

    /// <summary>The member with the name that a reader is at.</summary>
    public ShapeMember? Find(ref Utf8JsonReader reader)
    {
        Span<char> name = stackalloc char[64];
        return reader.ValueSpan.Length <= name.Length
            ? Find(name[..reader.CopyString(name)])
            : Find(reader.GetString());
    }

    /// <summary>The subclass that a discriminator's value names; null if this program lacks it.</summary>
    public Shape? Derived(string discriminator) => Contract.PolymorphismOptions!.DerivedTypes
        .Where(derived => $"{derived.TypeDiscriminator}" == discriminator)
        .Select(derived => Of(derived.DerivedType))
        .FirstOrDefault();

    private HashSet<Shape> FindReachable()
    {
        HashSet<Shape> found = [this];
        Stack<Shape> pending = new(found);
        while (pending.TryPop(out Shape? shape))
        {
            IEnumerable<Shape?> inner =
            [
                shape.Key,
                shape._layout.ElementType is null || shape.Kind == JsonTypeInfoKind.None ? null : shape.Element,
                .. shape.Members.Select(member => member.Shape),
                .. shape.Contract.PolymorphismOptions?.DerivedTypes.Select(each => Of(each.DerivedType)) ?? [],
            ];
            foreach (Shape next in inner.OfType<Shape>().Where(found.Add))
            {
                pending.Push(next);
            }
        }

        return found;
    }
}

/// <summary>A property or field in a type's contract.</summary>
internal sealed class ShapeMember(Shape owner, JsonPropertyInfo property)
{
    public JsonPropertyInfo Property => property;

    /// <summary>The name in the source.</summary>
    public string Name { get; } = (property.AttributeProvider as MemberInfo)?.Name ?? property.Name;

    public bool IsStored { get; } = Contracts.IsStored(property);

    public FieldInfo? PendingEvents { get; } = Contracts.PendingEventsOf(property);

    public bool IsKey => property.AttributeProvider?.IsDefined(typeof(KeyAttribute), inherit: true) ?? false;

    public bool IsAlwaysWritten => IsStored && property.ShouldSerialize is null
        && property.Options.DefaultIgnoreCondition switch
        {
            JsonIgnoreCondition.Never => true,
            JsonIgnoreCondition.WhenWritingNull => property.PropertyType is { IsValueType: true, IsGenericType: false },
            _ => false,
        };

    /// <summary>The shape of the member's value; null if it is not stored, or is opaque.</summary>
    public Shape? Shape => field ??= IsStored && property is { CustomConverter: null, IsExtensionData: false }
        ? owner.Of(property.PropertyType)
        : null;
}
