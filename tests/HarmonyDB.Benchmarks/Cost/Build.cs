using System.Reflection;
using System.Reflection.PortableExecutable;
using System.Runtime.CompilerServices;
using System.Runtime.Loader;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Cost;

/// <summary>This program on the HarmonyDB libraries of one build.</summary>
/// <param name="Wrapper">The command prefix of its processes.</param>
internal sealed record Build(string Name, string Program, string[] Wrapper)
{
    private const string Product = "HarmonyDB";

    private static readonly string[] Libraries =
    [
        Product, $"{Product}.Abstractions", $"{Product}.Collections", $"{Product}.Hosting", $"{Product}.Persistence",
        $"{Product}.Raft", $"{Product}.Storage", $"{Product}.Client",
    ];

    public static Build This => new("this", typeof(Build).Assembly.Location, []);

    /// <summary>Copies this program once for each build, and replaces the libraries in the copy.</summary>
    /// <param name="names">Each is <c>this</c>, or a directory with the libraries.</param>
    /// <exception cref="FormatException">A library is missing.</exception>
    /// <exception cref="InvalidOperationException">The builds are not compiled alike.</exception>
    public static Build[] Stage(string[] names, string parent)
    {
        foreach (string library in Libraries)
        {
            string[] plain = [.. names.Select(name => Find(name, library)).Where(path => !IsCompiledAhead(path))];
            if (plain.Length > 0 && plain.Length < names.Length)
            {
                throw new InvalidOperationException(
                    $"Only some builds have {library}.dll compiled ahead of time, so they do not compare. Run: "
                    + $"bash tests/scripts/compile-ahead.sh compile {Path.GetDirectoryName(plain[0])}");
            }
        }

        return [.. names.Select((name, i) => new Build(name, Copy(name, Path.Combine(parent, $"build-{i}")), []))];
    }

    /// <summary>The runtime by itself refuses a library of a lower version than this program references.</summary>
    [ModuleInitializer]
    public static void AcceptOlderLibraries() => AssemblyLoadContext.Default.Resolving += (context, wanted) =>
        wanted is { Name: { } name, Version: not null } && Libraries.Contains(name)
            ? context.LoadFromAssemblyName(new AssemblyName(name))
            : null;

    private static string Find(string build, string library)
    {
        string path = Path.Combine(build == This.Name ? AppContext.BaseDirectory : build, $"{library}.dll");
        return File.Exists(path)
            ? path
            : throw new FormatException($"'{build}' has no {library}.dll; the benchmarks' bin/Release/net10.0 has.");
    }

    private static bool IsCompiledAhead(string path)
    {
        using var reader = new PEReader(File.OpenRead(path));
        return reader.PEHeaders.CorHeader?.ManagedNativeHeaderDirectory.Size > 0;
    }

    private static string Copy(string build, string target)
    {
        Directory.CreateDirectory(target);
        string[] own = Directory.GetFiles(AppContext.BaseDirectory);
        foreach (string file in Libraries.Select(library => Find(build, library)).UnionBy(own, Path.GetFileName))
        {
            File.Copy(file, Path.Combine(target, Path.GetFileName(file)));
        }

        // Otherwise the kernel writes them back during a measurement.
        SystemCommand.Run("sync", Directory.GetFiles(target));
        return Path.Combine(target, Path.GetFileName(This.Program));
    }
}
