namespace HarmonyDB.Cli.Commands.Flags;

/// <summary>A flag of etcd's server, and what becomes of it.</summary>
/// <param name="Name">Its name, without dashes in front and without the prefix <c>experimental-</c>.</param>
internal sealed record EtcdFlag(string Name)
{
    /// <summary>Whether it is a boolean, which takes a value only after an equals sign.</summary>
    public bool IsSwitch { get; init; }

    /// <summary>The setting that takes its value unchanged; null if there is none.</summary>
    public string? Setting { get; init; }

    /// <summary>Why it has no effect; null if it has one.</summary>
    public string? IgnoredBecause { get; init; }

    /// <summary>What to do instead, for a flag that can be neither honoured nor ignored; otherwise null.</summary>
    public string? Unsupported { get; init; }

    /// <summary>The value of an unsupported flag that asks for nothing but what HarmonyDB does anyway.</summary>
    public string Harmless { get; init; } = "false";

    /// <summary>The environment variables that stand for it.</summary>
    public IEnumerable<string> Variables =>
        from prefix in (string[])["ETCD_", "ETCD_EXPERIMENTAL_"]
        select prefix + Name.ToUpperInvariant().Replace('-', '_');
}
