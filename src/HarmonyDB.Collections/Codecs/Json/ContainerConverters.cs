using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using static System.Diagnostics.CodeAnalysis.DynamicallyAccessedMemberTypes;

namespace HarmonyDB.Collections;

/// <summary>
/// Reads the collections that System.Text.Json writes, but cannot read or reads in reverse. Their JSON is unchanged.
/// </summary>
internal sealed class ContainerConverters : JsonConverterFactory
{
    private static readonly Dictionary<Type, string> Builders = new()
    {
        [typeof(Stack<>)] = nameof(ToStack),
        [typeof(ConcurrentStack<>)] = nameof(ToConcurrentStack),
        [typeof(ImmutableStack<>)] = nameof(ToImmutableStack),
        [typeof(IImmutableStack<>)] = nameof(ToImmutableStack),
        [typeof(ConcurrentBag<>)] = nameof(ToBag),
        [typeof(IReadOnlySet<>)] = nameof(ToSet),
        [typeof(ReadOnlySet<>)] = nameof(ToReadOnlySet),
        [typeof(FrozenSet<>)] = nameof(ToFrozenSet),
        [typeof(ReadOnlyCollection<>)] = nameof(ToReadOnlyList),
        [typeof(ReadOnlyDictionary<,>)] = nameof(ToReadOnlyDictionary),
        [typeof(FrozenDictionary<,>)] = nameof(ToFrozenDictionary),
    };

    /// <summary>The interface as which a converter of this factory stores its type; null for others.</summary>
    public static Type? StoredTypeOf(JsonConverter converter) =>
        converter.GetType() is { GenericTypeArguments: [_, var stored] } type
        && type.GetGenericTypeDefinition() == typeof(Converter<,>)
            ? stored
            : null;

    // System.Text.Json creates these by reflection, and the trimmer removes what the application does not call.
    [DynamicDependency(PublicMethods, typeof(ImmutableArray))]
    [DynamicDependency(PublicMethods, typeof(ImmutableList))]
    [DynamicDependency(PublicMethods, typeof(ImmutableQueue))]
    [DynamicDependency(PublicMethods, typeof(ImmutableHashSet))]
    [DynamicDependency(PublicMethods, typeof(ImmutableSortedSet))]
    [DynamicDependency(PublicMethods, typeof(ImmutableDictionary))]
    [DynamicDependency(PublicMethods, typeof(ImmutableSortedDictionary))]
    [DynamicDependency(PublicConstructors, typeof(Queue<>))]
    [DynamicDependency(PublicConstructors, typeof(LinkedList<>))]
    [DynamicDependency(PublicConstructors, typeof(SortedSet<>))]
    [DynamicDependency(PublicConstructors, typeof(SortedList<,>))]
    [DynamicDependency(PublicConstructors, typeof(SortedDictionary<,>))]
    [DynamicDependency(PublicConstructors, typeof(OrderedDictionary<,>))]
    [DynamicDependency(PublicConstructors, typeof(Collection<>))]
    [DynamicDependency(PublicConstructors, typeof(ObservableCollection<>))]
    public override bool CanConvert(Type typeToConvert) =>
        typeToConvert.IsGenericType && Builders.ContainsKey(typeToConvert.GetGenericTypeDefinition());

    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options)
    {
        MethodInfo builder = typeof(ContainerConverters)
            .GetMethod(
                Builders[typeToConvert.GetGenericTypeDefinition()], BindingFlags.NonPublic | BindingFlags.Static)!
            .MakeGenericMethod(typeToConvert.GenericTypeArguments);
        Type converter = typeof(Converter<,>).MakeGenericType(typeToConvert, builder.GetParameters()[0].ParameterType);
        return (JsonConverter)Activator.CreateInstance(converter, builder)!;
    }

    private static Stack<T> ToStack<T>(IEnumerable<T> items) => new(items.Reverse());

    private static ConcurrentStack<T> ToConcurrentStack<T>(IEnumerable<T> items) => new(items.Reverse());

    private static ImmutableStack<T> ToImmutableStack<T>(IEnumerable<T> items) => [.. items.Reverse()];

    private static ConcurrentBag<T> ToBag<T>(IEnumerable<T> items) => [.. items.Reverse()];

    private static HashSet<T> ToSet<T>(IEnumerable<T> items) => [.. items];

    private static ReadOnlySet<T> ToReadOnlySet<T>(IEnumerable<T> items) => new(ToSet(items));

    private static FrozenSet<T> ToFrozenSet<T>(IEnumerable<T> items) => items.ToFrozenSet();

    private static ReadOnlyCollection<T> ToReadOnlyList<T>(IEnumerable<T> items) => new([.. items]);

    private static ReadOnlyDictionary<TKey, T> ToReadOnlyDictionary<TKey, T>(IDictionary<TKey, T> items)
        where TKey : notnull => new(items);

    private static FrozenDictionary<TKey, T> ToFrozenDictionary<TKey, T>(IDictionary<TKey, T> items)
        where TKey : notnull => items.ToFrozenDictionary();

    private sealed class Converter<T, TStored>(MethodInfo builder) : JsonConverter<T>
        where T : TStored
    {
        private readonly Func<TStored, T> _build = builder.CreateDelegate<Func<TStored, T>>();

        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            _build(JsonSerializer.Deserialize<TStored>(ref reader, options)!);

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize<TStored>(writer, value, options);
    }
}
