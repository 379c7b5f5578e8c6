namespace HarmonyDB.DataFolder;

/// <summary>What a <see cref="SalvageLoss"/> is about.</summary>
public enum SalvageLossKind
{
    /// <summary>Something that only the description says, such as which entries of the log are lost.</summary>
    Other,

    /// <summary>Keys may be missing, have other values, or exist although they were deleted.</summary>
    Keys,

    /// <summary>Streams may lack events or snapshots, or have some that were deleted or refused.</summary>
    Streams,

    /// <summary>Leases may be missing, or have another time to live. Their keys are listed too.</summary>
    Leases,

    /// <summary>Users, roles and whether authentication is on may differ.</summary>
    Users,

    /// <summary>The history of the keys is compacted. That affects no current data.</summary>
    History,

    /// <summary>The newest changes may have other revisions, also those of keys that are not listed.</summary>
    Revisions,

    /// <summary>A journal's newest events may have other positions, also in streams that are not listed.</summary>
    Positions,

    /// <summary>Records of repairs may be missing, so a finished rewrite may run again.</summary>
    Repairs,
}

/// <summary>Something in which a salvaged database may differ from the original. Immutable.</summary>
public sealed class SalvageLoss
{
    internal SalvageLoss(SalvageLossKind kind, string description)
    {
        Kind = kind;
        Description = description;
    }

    /// <summary>What it is about.</summary>
    public SalvageLossKind Kind { get; }

    /// <summary>One line of ASCII for people. Other bytes of keys and names appear as <c>\xNN</c>.</summary>
    public string Description { get; }

    /// <summary>For keys: the key, or the first of a range. Otherwise empty.</summary>
    public ReadOnlyMemory<byte> Key { get; internal init; }

    /// <summary>For keys: the exclusive end; empty for a single key, and one zero byte for no end.</summary>
    public ReadOnlyMemory<byte> RangeEnd { get; internal init; }

    /// <summary>For streams and positions: the journal; null for all journals.</summary>
    public string? Journal { get; internal init; }

    /// <summary>For streams: the stream; null for all of <see cref="Journal"/>.</summary>
    public string? Stream { get; internal init; }
}

/// <summary>The result of <see cref="DataDirectoryRecovery.Salvage"/>. Immutable.</summary>
public sealed class SalvagedMember
{
    internal SalvagedMember(RecoveredMember member, string[] files, SalvageLoss[] losses, string reportPath)
    {
        Member = member;
        Files = files;
        Losses = losses;
        ReportPath = reportPath;
    }

    /// <summary>The new member. What the files no longer say of the old one is 0, empty or null.</summary>
    public RecoveredMember Member { get; }

    /// <summary>The full paths of the store and the log segments that were used.</summary>
    public IReadOnlyList<string> Files { get; }

    /// <summary>All that may be lost or old. Beyond some 200,000 keys or streams, neighbours are joined.</summary>
    public IReadOnlyList<SalvageLoss> Losses { get; }

    /// <summary>The text file in the new directory that lists the files and the losses.</summary>
    public string ReportPath { get; }

    internal IEnumerable<string> Lines(int maxLosses) => Files.Select(path => $"  {path}").Prepend("Files used:")
        .Append(Losses.Count == 0 ? "Nothing is lost."
            : Losses is [{ Kind: SalvageLossKind.History }] ? "No current data is lost." : "May be lost or old:")
        .Concat(Losses.Take(maxLosses).Select(loss => $"  {loss.Description}"))
        .Concat(Losses.Count > maxLosses ? [$"  and {Losses.Count - maxLosses} more"] : []);
}
