namespace HarmonyDB.Storage.Files;

/// <summary>A view of a file's first bytes, for reading. It shows later writes through the same file.</summary>
/// <remarks>
/// Disposing it while a pointer or span into it is in use ends the process: owners count their readers. So does
/// touching what is beyond the file's end, and writing to the view.
/// </remarks>
internal unsafe interface IDiskMapping : IDisposable
{
    /// <summary>Address of the file's first byte; valid until disposed.</summary>
    byte* Pointer { get; }

    /// <summary>Length of the view in bytes; the file may be shorter.</summary>
    long LengthBytes { get; }

    /// <summary>Whether the disk was read lately, so that <see cref="Request"/> is worth its system call.</summary>
    bool HasRecentCacheMisses => false;

    /// <summary>
    /// Prefetches a range of the file before its first access. Accessing it would kill the process if the device cannot
    /// read it or the file is shorter.
    /// </summary>
    /// <param name="offset">Where the part begins in the file.</param>
    /// <param name="lengthBytes">How long it is.</param>
    /// <returns>
    /// False if it must not be touched. True also where the OS cannot say: on Linux before 5.14, and on other systems.
    /// </returns>
    bool TryFetch(long offset, long lengthBytes);

    /// <summary>Starts reading a part of the file into the page cache, and does not wait. Only a hint.</summary>
    /// <param name="offset">Where the part begins in the file.</param>
    /// <param name="lengthBytes">How long it is.</param>
    void Request(long offset, long lengthBytes)
    {
    }

    /// <summary>Makes <see cref="TryFetch"/> ask the OS again about the first bytes, which may be evicted.</summary>
    internal void ForgetResidency(long lengthBytes)
    {
    }

    /// <summary>Lets the OS drop the mapped pages from its cache. The mapping stays valid.</summary>
    internal void ReleasePages()
    {
    }
}
