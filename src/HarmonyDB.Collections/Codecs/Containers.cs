using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Specialized;
using System.Reflection;

namespace HarmonyDB.Collections;

/// <summary>The item types and comparers of the .NET collections inside a value.</summary>
internal static class Containers
{
    private static readonly ConcurrentDictionary<Type, (PropertyInfo? Property, object? Default)> Comparers = new();

    /// <summary>The type that a generic collection enumerates; null for any other type, and for strings.</summary>
    public static Type? ItemTypeOf(Type type) => type == typeof(string)
        ? null
        : type.GetInterfaces().Prepend(type)
            .FirstOrDefault(face => face.IsGenericType && face.GetGenericTypeDefinition() == typeof(IEnumerable<>))
            ?.GenericTypeArguments[0];

    public static bool HasComparer(Type type) => ComparerOf(type).Property is not null || WrappedBy(type) is not null;

    /// <summary>The items of a collection, also of a Memory, which cannot be enumerated.</summary>
    public static IEnumerable<object?> ItemsOf(object collection) =>
        (collection as IEnumerable ?? (IEnumerable)collection.GetType().GetMethod("ToArray")!.Invoke(collection, null)!)
        .Cast<object?>();

    /// <summary>The key of a dictionary's item, or else the item.</summary>
    public static object? KeyOf(object? item) => item?.GetType() is { Name: "KeyValuePair`2" } pair
        ? pair.GetProperty(nameof(DictionaryEntry.Key))!.GetValue(item)
        : item;

    /// <summary>Whether the copy of a collection may enumerate its items in another order.</summary>
    public static bool MayReorder(object value, object copy) => copy.GetType().Name switch
    {
        "Dictionary`2" or "HashSet`1" => false,
        "ConcurrentBag`1" => true,
        "SortedSet`1" or "ImmutableSortedSet`1" => LosesComparer(value, copy),
        _ => copy is IDictionary || HasComparer(copy.GetType()),
    };

    public static bool LosesComparer(object value, object copy) =>
        copy is IEnumerable && HasComparer(copy.GetType()) && CustomComparer(value) switch
        {
            null => false,
            StringComparer comparer => !comparer.Equals(CustomComparer(copy)),
            var comparer => comparer.GetType() != CustomComparer(copy)?.GetType(),
        };

    /// <summary>A collection's comparer; null if it has none, or one that acts as the default.</summary>
    public static object? CustomComparer(object? collection)
    {
        collection = Unwrap(collection);
        if (collection is null || ComparerOf(collection.GetType()) is not ({ } property, var standard))
        {
            return null;
        }

        object? comparer = property.GetValue(collection);
        return comparer == standard || (comparer == StringComparer.Ordinal && standard is IEqualityComparer)
            ? null
            : comparer;
    }

    /// <summary>
    /// Makes a function from a member's initial collection and the decoded one to the collection to assign. That has
    /// the member's type, the initial comparer and only the decoded items. It is null if the types do not allow that.
    /// </summary>
    public static Func<object?, object?, object?> Adapter(Type memberType) => typeof(Containers)
        .GetMethod(nameof(Adapt), BindingFlags.NonPublic | BindingFlags.Static)!
        .MakeGenericMethod(memberType, ItemTypeOf(memberType)!)
        .CreateDelegate<Func<object?, object?, object?>>();

    private static object? Adapt<TMember, TItem>(object? initial, object? decoded)
    {
        object? comparer = CustomComparer(initial);
        if (decoded is not IEnumerable<TItem> items || initial == decoded)
        {
            return decoded;
        }

        // Its owner may have subscribed to it. Other initial collections are not changed, since they may be shared.
        if (initial is INotifyCollectionChanged and ICollection<TItem> { IsReadOnly: false } observed)
        {
            return Fill(observed, items);
        }

        if (comparer is not null && Unwrap(initial) == initial)
        {
            Type type = initial!.GetType();
            Type[] parameter = [ComparerOf(type).Property!.PropertyType];
            if (type.GetConstructor(parameter)?.Invoke([comparer]) is ICollection<TItem> empty)
            {
                return Fill(empty, items);
            }

            MethodInfo? with = type.GetMethod("WithComparer", parameter) ?? type.GetMethod("WithComparers", parameter);
            if (with is not null && type.IsInstanceOfType(decoded))
            {
                return with.Invoke(decoded, [comparer]);
            }
        }

        return decoded is TMember ? decoded : null;
    }

    // Returns the items themselves if the target's comparer finds duplicates among them.
    private static IEnumerable<T> Fill<T>(ICollection<T> target, IEnumerable<T> items)
    {
        target.Clear();
        try
        {
            foreach (T item in items)
            {
                target.Add(item);
            }
        }
        catch (ArgumentException)
        {
            return items;
        }

        return target.Count == items.Count() ? target : items;
    }

    private static object? Unwrap(object? collection) =>
        collection is not null && WrappedBy(collection.GetType()) is { } inner
            ? inner.GetValue(collection)
            : collection;

    // ReadOnlyDictionary and ReadOnlySet have the comparer of the collection in this protected property.
    private static PropertyInfo? WrappedBy(Type type) => type.Name switch
    {
        "ReadOnlyDictionary`2" => type.GetProperty("Dictionary", TypeFields.Declared),
        "ReadOnlySet`1" => type.GetProperty("Set", TypeFields.Declared),
        _ => null,
    };

    private static (PropertyInfo? Property, object? Default) ComparerOf(Type type) =>
        Comparers.GetOrAdd(type, static type =>
        {
            PropertyInfo? property = type.GetProperty("Comparer") ?? type.GetProperty("KeyComparer");
            if (property?.PropertyType is not { GenericTypeArguments: [var key] } comparer)
            {
                return default;
            }

            bool orders = comparer.GetGenericTypeDefinition() == typeof(IComparer<>);
            Type standard = (orders ? typeof(Comparer<>) : typeof(EqualityComparer<>)).MakeGenericType(key);
            return (property, standard.GetProperty("Default")!.GetValue(null));
        });
}
