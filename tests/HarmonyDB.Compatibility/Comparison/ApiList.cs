using System.Reflection;
using System.Runtime.Loader;

namespace HarmonyDB.Compatibility;

/// <summary>Lists the API of a build, so that the list of each later build must contain all its lines.</summary>
/// <param name="paths">The libraries, and further directories with their dependencies.</param>
internal sealed class ApiList(string[] paths) : AssemblyLoadContext
{
    private const BindingFlags Any = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance
        | BindingFlags.Static | BindingFlags.FlattenHierarchy;

    /// <summary>In ordinal order. A type may move to another library, and a member to a base class.</summary>
    public IEnumerable<string> Lines() =>
        paths.Where(path => !Directory.Exists(path)).SelectMany(LinesOf).Distinct().Order(StringComparer.Ordinal);

    protected override Assembly? Load(AssemblyName assemblyName)
    {
        string file = $"{assemblyName.Name}.dll";
        string? found = paths.Where(path => Path.GetFileName(path) == file)
            .Concat(paths.Select(path => Path.Combine(Directory.Exists(path) ? path : $"{path}/..", file)))
            .Select(Path.GetFullPath).FirstOrDefault(File.Exists);
        return found is null ? null : LoadFromAssemblyPath(found);
    }

    private static string? Describe(MemberInfo member) => member switch
    {
        FieldInfo { IsPublic: true, IsLiteral: true, FieldType.IsEnum: true } value =>
            $"{value.Name} = {value.GetRawConstantValue()}",
        FieldInfo field when field.IsPublic || field.IsFamily => $"{(field.IsStatic ? "static " : "")}{field}",
        MethodBase method when method.IsPublic || method.IsFamily || method.IsFamilyOrAssembly =>
            $"{(method.IsStatic ? "static " : "")}{method}"
            + string.Concat(method.GetParameters().Select(parameter => $" {parameter.Name}")),
        _ => null,
    };

    private static bool IsOurs(MemberInfo member) =>
        member.Module.Name.StartsWith("HarmonyDB", StringComparison.Ordinal);

    private IEnumerable<string> LinesOf(string path)
    {
        string name = Path.GetFileNameWithoutExtension(path);
        Assembly library = LoadFromAssemblyName(new AssemblyName(name));
        return
            from type in library.GetExportedTypes().Concat(library.GetForwardedTypes())
            where type.IsVisible
            from text in type.GetMembers(Any).Where(IsOurs).Select(Describe).Append("exists")
            where text is not null
            select $"{name} {type}: {text}";
    }
}
