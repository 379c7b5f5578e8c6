using System.Runtime.CompilerServices;
using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace HarmonyDB.Configuration.Hocon;

/// <summary>
/// Reads one HOCON document into Akka.NET's <see cref="Config"/>. Akka.NET's own parser is not used: it has no limits,
/// and loops forever on some malformed input.
/// </summary>
/// <param name="files">Finds included files; null if the document may have no includes.</param>
internal sealed class HoconDocument(HoconFiles? files = null)
{
    public HoconFiles? Files => files;

    public HoconLimits Limits { get; } = new();

    public HoconLocation Root { get; } = new(new StrongBox<HoconNode>(), []);

    /// <summary>The paths that the document's substitutions name.</summary>
    public HashSet<string> SubstitutedPaths { get; } = [];

    /// <exception cref="HoconException">The text is not HOCON, cannot be resolved, or exceeds a limit.</exception>
    /// <exception cref="IOException">An included file cannot be read.</exception>
    public Config Read(HoconSource source)
    {
        HoconMap root = new HoconParser(this, source, Root, depth: 0).ParseDocument();
        Root.Root.Value = root;
        return new Config(new HoconRoot(new HoconResolver(Limits).Expand(root)!));
    }
}
