using System.Globalization;

namespace HarmonyDB.Faults.ScriptErrors;

/// <summary>
/// What strace does to one system call on the files of a scripted run, instead of letting it be made.
/// </summary>
/// <param name="Call">The call: <c>pwrite64</c>, <c>rename</c> …</param>
/// <param name="Error">Its error: <c>EIO</c>, <c>ENOSPC</c> …; <c>short</c> for a write that takes nothing.</param>
internal sealed record ScriptError(string Call, string Error)
{
    /// <summary>
    /// All of them. A short write takes nothing: strace does not make the call, so that any other count would be a lie
    /// of the device, and no short write.
    /// </summary>
    public static IReadOnlyList<ScriptError> All { get; } =
    [
        new("mkdir", "EIO"), new("mkdir", "ENOSPC"), new("openat", "EIO"), new("openat", "ENOSPC"),
        new("pwrite64", "EIO"), new("pwrite64", "ENOSPC"), new("pwrite64", "EINTR"), new("pwrite64", "short"),
        new("fallocate", "EIO"), new("fallocate", "ENOSPC"), new("fallocate", "EINTR"),
        new("ftruncate", "EIO"), new("ftruncate", "ENOSPC"),
        new("fdatasync", "EIO"), new("fdatasync", "ENOSPC"), new("fsync", "EIO"),
        new("rename", "EIO"), new("rename", "ENOSPC"), new("unlink", "EIO"), new("unlink", "ENOSPC"),
    ];

    /// <summary>What strace calls it.</summary>
    /// <param name="index">Which of these calls on the files of the run; the first is 1.</param>
    public string Expression(int index) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"inject={Call}:{(Error == "short" ? "retval=0" : $"error={Error}")}:when={index}");

    /// <inheritdoc/>
    public override string ToString() => $"{Call} {Error}";
}
