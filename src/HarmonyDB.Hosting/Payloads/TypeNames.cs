using System.Collections.Concurrent;
using System.Reflection;
using System.Reflection.Metadata;
using System.Runtime.Serialization;
using HarmonyDB.Collections;

namespace HarmonyDB.Hosting;

/// <summary>Finds the type that a stored name means today. It creates no object. Thread-safe.</summary>
internal static class TypeNames
{
    private const int MaxCachedNames = 16_384;

    private static readonly TypeNameParseOptions Parsing = new() { MaxNodes = 256 };
    private static readonly ConcurrentDictionary<string, Type> Found = new();
    private static readonly ConcurrentDictionary<Assembly, (string Name, Type Type)[]> FormerNames = new();

    /// <summary>The name with that of the assembly, but without versions.</summary>
    public static string Of(Type type) => $"{WithoutAssembly(type)}, {type.Assembly.GetName().Name}";

    /// <summary>Finds a type by its name, or by one of its former names.</summary>
    /// <exception cref="SerializationException">The program has no such type.</exception>
    public static Type Resolve(string name)
    {
        if (Found.TryGetValue(name, out Type? known))
        {
            return known;
        }

        Type type = TypeName.TryParse(name, out TypeName? parsed, Parsing)
            ? Resolve(parsed)
            : throw new SerializationException($"\"{name}\" is not the name of a type.");
        return Found.Count < MaxCachedNames ? Found.GetOrAdd(name, type) : type;
    }

    /// <summary>Whether an assembly belongs to .NET or to Akka.NET, and not to an application.</summary>
    public static bool IsPlatform(AssemblyName assembly) => assembly.Name?.Split('.')[0]
        is "System" or "Microsoft" or "mscorlib" or "netstandard" or "Akka" or "Newtonsoft" or "FSharp";

    private static string WithoutAssembly(Type type) => type switch
    {
        { IsArray: true } =>
            $"{WithoutAssembly(type.GetElementType()!)}[{new string(',', type.GetArrayRank() - 1)}]",
        { IsConstructedGenericType: true } => $"{type.GetGenericTypeDefinition().FullName}"
            + $"[{string.Join(',', type.GenericTypeArguments.Select(argument => $"[{Of(argument)}]"))}]",
        _ => type.FullName!,
    };

    private static Type Resolve(TypeName name)
    {
        if (name.IsArray)
        {
            Type element = Resolve(name.GetElementType());
            return name.IsSZArray ? element.MakeArrayType() : element.MakeArrayType(name.GetArrayRank());
        }

        if (name.IsConstructedGenericType)
        {
            return Resolve(name.GetGenericTypeDefinition())
                .MakeGenericType([.. name.GetGenericArguments().Select(Resolve)]);
        }

        // The compiler makes these for a collection expression, and only while the assembly has one.
        return name.FullName.StartsWith("<>z__ReadOnly", StringComparison.Ordinal) ? typeof(List<>) : Find(name)
            ?? throw new SerializationException(
                $"The program has no type {name.AssemblyQualifiedName}. If it was renamed or moved, add "
                + $"[FormerName(\"{name.FullName}\")] to it.");
    }

    private static Type? Find(TypeName name) => FindCurrent(name) ?? FindFormer(name) ?? FindInRenamed(name);

    private static Type? FindInRenamed(TypeName name) => name.IsNested
        ? Find(name.DeclaringType)?.GetNestedType(name.Name, BindingFlags.Public | BindingFlags.NonPublic)
        : null;

    private static Type? FindCurrent(TypeName name)
    {
        if (name.AssemblyName?.Name is not { } assembly)
        {
            return typeof(object).Assembly.GetType(name.FullName);
        }

        // A plugin's assembly is loaded, but cannot be loaded by its name.
        return TryLoad(new AssemblyName { Name = assembly })?.GetType(name.FullName)
            ?? AppDomain.CurrentDomain.GetAssemblies().Where(loaded => loaded.GetName().Name == assembly)
                .Select(loaded => loaded.GetType(name.FullName)).FirstOrDefault(type => type is not null);
    }

    private static Type? FindFormer(TypeName name)
    {
        (string Name, Type Type)[] all = [.. ApplicationAssemblies().SelectMany(FormerNamesIn)];
        return Single(name.FullName) ?? Single(name.Name);

        // The name of a generic type ends with the number of its arguments, which the attribute may leave out.
        Type? Single(string stored) =>
            all.Where(former => former.Name == stored || former.Name == stored.Split('`')[0])
                .Select(former => former.Type).Distinct().ToArray() switch
            {
                [] => null,
                [var only] => only,
                var several => throw new SerializationException(
                    $"Both {several[0]} and {several[1]} have the former name \"{stored}\". Give each its full one."),
            };
    }

    // An assembly is loaded at the first use of one of its types, which may be this read.
    private static HashSet<Assembly> ApplicationAssemblies()
    {
        // An application may have named itself Akka.Shop.
        HashSet<Assembly> found =
        [
            .. AppDomain.CurrentDomain.GetAssemblies()
                .Where(each => !IsPlatform(each.GetName()) || UsesAttribute(each)),
        ];
        Stack<Assembly> pending = new(found.Where(each => !each.IsDynamic));
        while (pending.TryPop(out Assembly? assembly))
        {
            IEnumerable<Assembly?> referenced =
                assembly.GetReferencedAssemblies().Where(each => !IsPlatform(each)).Select(TryLoad);
            foreach (Assembly next in referenced.OfType<Assembly>().Where(found.Add))
            {
                pending.Push(next);
            }
        }

        return found;
    }

    private static (string Name, Type Type)[] FormerNamesIn(Assembly assembly) => FormerNames.GetOrAdd(
        assembly,
        static assembly =>
        [
            .. from type in UsesAttribute(assembly) ? TypesIn(assembly) : []
               from former in type.GetCustomAttributes<FormerNameAttribute>(inherit: false)
               select (former.Name.Split(',')[0].Trim(), type),
        ]);

    private static bool UsesAttribute(Assembly assembly) => !assembly.IsDynamic && assembly.GetReferencedAssemblies()
        .Any(each => each.Name == typeof(FormerNameAttribute).Assembly.GetName().Name);

    private static IEnumerable<Type> TypesIn(Assembly assembly)
    {
        try
        {
            return assembly.GetTypes();
        }
        catch (ReflectionTypeLoadException e)
        {
            return e.Types.OfType<Type>();
        }
    }

    private static Assembly? TryLoad(AssemblyName name)
    {
        try
        {
            return Assembly.Load(name);
        }
        catch (Exception e) when (e is IOException or BadImageFormatException or ArgumentException)
        {
            return null;
        }
    }
}
