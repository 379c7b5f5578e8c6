using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace HarmonyDB.Collections;

/// <summary>A strongly typed id: a type of the program with one field. As a key, it is that field's value.</summary>
internal static class TypedId
{
    private static readonly ConcurrentDictionary<Type, FieldInfo?> Fields = new();

    /// <summary>The field of an id; null for any other type.</summary>
    public static FieldInfo? FieldOf(Type type) => Fields.GetOrAdd(type, static type => Find(type, []));

    /// <summary>Creates an id. No constructor runs, because it could change or reject a stored key.</summary>
    public static object Create(Type type, object? value)
    {
        object id = RuntimeHelpers.GetUninitializedObject(type);
        FieldOf(type)!.SetValue(id, value);
        return id;
    }

    private static FieldInfo? Find(Type type, HashSet<Type> outer) =>
        !IsBuiltIn(type) && !type.IsAbstract && outer.Add(type)
        && TypeFields.MembersOf(type).OfType<FieldInfo>().ToArray() is [var field]
        && (IsBuiltIn(field.FieldType) || Find(field.FieldType, outer) is not null)
            ? field
            : null;

    private static bool IsBuiltIn(Type type) => type.IsEnum || TypeFields.IsFramework(type);
}
