namespace HarmonyDB.Archive;

/// <summary>An archive cannot do what was asked. The message names the cause and the remedy.</summary>
public sealed class ArchiveException : IOException
{
    internal ArchiveException(ArchiveFailure failure, string message, Exception? cause = null)
        : base(message, cause) => Failure = failure;

    /// <summary>The kind of cause.</summary>
    public ArchiveFailure Failure { get; }

    internal static ArchiveException Damaged(string name, string finding) =>
        new(ArchiveFailure.Damaged, $"The archive's object {name} {finding}.");
}

/// <summary>The causes of an <see cref="ArchiveException"/>.</summary>
public enum ArchiveFailure
{
    /// <summary>The store is unreachable, does not exist, or denied a request.</summary>
    Unavailable,

    /// <summary>None of the keys decrypts an object.</summary>
    WrongKey,

    /// <summary>An object is missing or corrupt, or the restored state has the wrong hash.</summary>
    Damaged,

    /// <summary>The archive does not hold the requested time, index, mark or timeline.</summary>
    NotRestorable,

    /// <summary>Several clusters write to the archive, and an operator must choose one.</summary>
    Conflict,
}
