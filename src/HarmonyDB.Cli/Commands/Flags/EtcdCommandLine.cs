namespace HarmonyDB.Cli.Commands.Flags;

/// <summary>
/// Rewrites etcd's flags into one hidden option before the command line is parsed. They have Go's syntax: one dash or
/// two, an empty value after an equals sign, and switches that never take the next word.
/// </summary>
internal static class EtcdCommandLine
{
    /// <summary>The option that carries a flag: <c>name=value</c>, or <c>name</c> if its value is missing.</summary>
    public const string FlagOption = "--etcd-flag";

    /// <summary>The option that says that the program was called as <c>etcd</c>.</summary>
    public const string AsEtcdOption = "--as-etcd";

    /// <summary>Whether this process was started under the name <c>etcd</c>, by a link or as a copy.</summary>
    public static bool IsCalledAsEtcd()
    {
        // ProcessPath has symbolic links resolved.
        const string Arguments = "/proc/self/cmdline";
        string? program = File.Exists(Arguments) ? File.ReadAllText(Arguments).Split('\0')[0] : Environment.ProcessPath;
        return Path.GetFileName(program) is "etcd" or "etcd.exe";
    }

    /// <summary>Rewrites the flags of a command that takes them; any other command line stays as it is.</summary>
    public static IReadOnlyList<string> Rewrite(IReadOnlyList<string> arguments)
    {
        if (arguments is not ["start" or "config", ..])
        {
            return arguments;
        }

        var rewritten = new List<string>();
        for (int i = 0; i < arguments.Count; i++)
        {
            string word = arguments[i];
            string[] parts = word[(word is ['-', '-', ..] ? 2 : word is ['-', ..] ? 1 : word.Length)..].Split('=', 2);
            if (EtcdFlagTable.Find(parts[0]) is not { } flag)
            {
                rewritten.Add(word);
                continue;
            }

            string? value = null;
            if (parts.Length == 2)
            {
                value = parts[1];
            }
            else if (flag.IsSwitch)
            {
                value = "true";
            }
            else if (i + 1 < arguments.Count)
            {
                value = arguments[++i];
            }

            rewritten.AddRange([FlagOption, value is null ? parts[0] : $"{parts[0]}={value}"]);
        }

        return rewritten;
    }
}
