using System.Buffers.Binary;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace HarmonyDB.Collections;

/// <summary>Finds the fields that hold a type's state. Slow: callers keep the results.</summary>
internal static class TypeFields
{
    public const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    // IL opcodes. Reflection has no other link from a property or a parameter to its field.
    private const byte Nop = 0x00;
    private const byte LoadThis = 0x02;
    private const byte LoadArgument = 0x0E;
    private const byte StoreLocal = 0x0A;
    private const byte Call = 0x28;
    private const byte Return = 0x2A;
    private const byte CallVirtual = 0x6F;
    private const byte New = 0x73;
    private const byte LoadField = 0x7B;
    private const byte LoadFieldAddress = 0x7C;
    private const byte StoreField = 0x7D;

    public static bool IsFramework(Type type) =>
        type.IsArray || $"{type.Namespace}.".StartsWith("System.", StringComparison.Ordinal);

    /// <summary>Whether a type is a delegate, a lock or a lazy value, which a read need not restore.</summary>
    public static bool HoldsNoData(Type type) =>
        type.IsAssignableTo(typeof(Delegate)) || type.Namespace == typeof(Lock).Namespace
        || (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(Lazy<>));

    /// <summary>The instance members of a type and its base types, private ones included.</summary>
    public static IEnumerable<MemberInfo> MembersOf(Type? type) =>
        type is null ? [] : type.GetMembers(Declared).Concat(MembersOf(type.BaseType));

    /// <summary>The static instances of a class that nothing else can create, such as an enumeration class.</summary>
    public static FieldInfo[] InstancesOf(Type type)
    {
        FieldInfo[] instances = type.IsClass && type.GetConstructors() is []
            ? Array.FindAll(
                type.GetFields(BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic),
                field => field.FieldType == type)
            : [];

        // One instance beside a method that gives others is only a first value, as State.Empty is.
        bool isFirstValue = instances is [_] && type.GetMethods(Declared | BindingFlags.Static).Any(MayCreateOwnType);
        return isFirstValue ? [] : instances;
    }

    /// <summary>The name in the source, also of a field that the compiler made.</summary>
    public static string NameOf(FieldInfo field) => field.Name.TrimStart('<').Split('>')[0];

    /// <summary>The fields that a property's getter loads; for a field, itself.</summary>
    public static IEnumerable<FieldInfo> ReadBy(ICustomAttributeProvider? member)
    {
        if (member is FieldInfo itself)
        {
            yield return itself;
        }

        byte[] code = GetterOf(member);
        for (int i = 0; i + 2 + sizeof(int) < code.Length; i++)
        {
            if (code.AsSpan(i) is [LoadThis, LoadField or LoadFieldAddress, .. var operand]
                && Resolve((MemberInfo)member!, BinaryPrimitives.ReadInt32LittleEndian(operand)) is { } field)
            {
                yield return field;
            }
        }
    }

    /// <summary>The field that a member returns unchanged; null if it does anything else.</summary>
    public static FieldInfo? ReturnedBy(ICustomAttributeProvider? member) =>
        member is FieldInfo || AfterFirstField(member) is [Return] or [StoreLocal, _, _, _, Return]
            ? ReadBy(member).FirstOrDefault()
            : null;

    /// <summary>The field that a property is named after, or only wraps or copies, as with AsReadOnly.</summary>
    public static FieldInfo? ViewedBy(PropertyInfo property) => ReadBy(property).FirstOrDefault(field =>
        NameOf(field).Split('_')[^1].Equals(property.Name, StringComparison.OrdinalIgnoreCase)
        || OnlyCallOf(property)?.Name is ['A', 's', ..] or ['T', 'o', ..] or ".ctor");

    /// <summary>Whether a member has a setter with code of its own.</summary>
    public static bool HasSetterCode(ICustomAttributeProvider? member) =>
        member is PropertyInfo { SetMethod: { } setter } && !setter.IsDefined(typeof(CompilerGeneratedAttribute));

    /// <summary>Whether a property's getter reads its object, also through another member.</summary>
    public static bool ReadsOwner(MemberInfo member) => ReadBy(member).Any()
        || GetterOf(member).AsSpan().IndexOf([LoadThis, Call]) >= 0
        || GetterOf(member).AsSpan().IndexOf([LoadThis, CallVirtual]) >= 0;

    /// <summary>Whether a constructor assigns one of its parameters unchanged to a field.</summary>
    public static bool Assigns(ConstructorInfo constructor, int position, FieldInfo field)
    {
        ReadOnlySpan<byte> code = constructor.GetMethodBody()?.GetILAsByteArray();
        byte[] assignment = position < 3
            ? [LoadThis, (byte)(LoadThis + position + 1), StoreField]
            : [LoadThis, LoadArgument, (byte)(position + 1), StoreField];
        return code.IndexOf(assignment) is >= 0 and var start
            && BinaryPrimitives.TryReadInt32LittleEndian(code[(start + assignment.Length)..], out int token)
            && Resolve(constructor, token) == field;
    }

    private static bool MayCreateOwnType(MethodInfo method) =>
        !method.IsPrivate && !method.IsSpecialName && method.ReturnType == method.DeclaringType;

    private static byte[] GetterOf(ICustomAttributeProvider? member) =>
        (member as PropertyInfo)?.GetMethod?.GetMethodBody()?.GetILAsByteArray() ?? [];

    private static ReadOnlySpan<byte> AfterFirstField(ICustomAttributeProvider? member) =>
        GetterOf(member).AsSpan().TrimStart(Nop) is [LoadThis, LoadField, _, _, _, _, .. var rest] ? rest : [];

    private static MethodBase? OnlyCallOf(PropertyInfo property) => AfterFirstField(property)
        is [Call or CallVirtual or New, _, _, _, _, .. [Return] or [StoreLocal, _, _, _, Return]] call
        ? property.Module.ResolveMethod(
            BinaryPrimitives.ReadInt32LittleEndian(call[1..]), property.DeclaringType!.GenericTypeArguments, null)
        : null;

    private static FieldInfo? Resolve(MemberInfo user, int token)
    {
        try
        {
            FieldInfo? field = user.Module.ResolveField(token, user.DeclaringType!.GenericTypeArguments, null);
            return MembersOf(user.DeclaringType).OfType<FieldInfo>()
                .FirstOrDefault(own => field is not null && own.HasSameMetadataDefinitionAs(field));
        }
        catch (ArgumentException)
        {
            // The bytes were part of another instruction.
            return null;
        }
    }
}
