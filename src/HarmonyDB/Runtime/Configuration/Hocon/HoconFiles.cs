using System.Text;
using System.Text.RegularExpressions;

namespace HarmonyDB.Configuration.Hocon;

/// <summary>Reads a configuration file and the files that it includes, within <see cref="HoconLimits"/>.</summary>
/// <param name="mainPath">The full path of the first file.</param>
internal sealed partial class HoconFiles(string mainPath)
{
    private int _bytes;
    private int _includes;

    public HoconSource ReadMain() => Read(mainPath);

    /// <summary>The files that an include statement names.</summary>
    public IEnumerable<HoconSource> Include(string name, HoconPosition position)
    {
        if (++_includes > HoconLimits.MaxIncludes)
        {
            throw position.Error($"More than {HoconLimits.MaxIncludes} includes; does a file include itself?");
        }

        string[] found = Find(name, position.Source.Path!);
        if (found.Length == 0)
        {
            // HOCON skips a missing file, but the node would then run without its settings, such as the archive.
            throw position.Error(
                $"The include \"{name}\" does not exist beside the file that names it; create it, or remove the line");
        }

        return found.Select(Read);
    }

    private static string[] Find(string name, string besideFile)
    {
        string path = Path.GetFullPath(name, Path.GetDirectoryName(besideFile)!);
        return Exists(path) ? [path] : Array.FindAll([path + ".json", path + ".conf"], Exists);
    }

    // File.Exists is also false without permission, and such a file must not be reported as missing.
    private static bool Exists(string path)
    {
        try
        {
            _ = File.GetAttributes(path);
            return true;
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return false;
        }
    }

    [GeneratedRegex("\r(?!\n)")]
    private static partial Regex LoneCarriageReturn();

    // Pipes and devices report no length, so the limit applies to what is read.
    private HoconSource Read(string path)
    {
        using FileStream file = Directory.Exists(path)
            ? throw new IOException($"'{path}' is a directory.")
            : File.OpenRead(path);
        using var content = new MemoryStream();
        Span<byte> buffer = stackalloc byte[4096];
        for (int count; (count = file.Read(buffer)) > 0;)
        {
            _bytes += count;
            if (_bytes > HoconLimits.MaxFileBytes)
            {
                throw new IOException($"With its includes it is larger than {HoconLimits.MaxFileBytes} bytes.");
            }

            content.Write(buffer[..count]);
        }

        content.Position = 0;
        using var reader = new StreamReader(content, Encoding.UTF8, detectEncodingFromByteOrderMarks: true);

        // Editors show a lone CR as a line break. As mere whitespace it would let a comment hide the next lines.
        return new HoconSource(LoneCarriageReturn().Replace(reader.ReadToEnd(), "\n"), path);
    }
}
