using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;
using Microsoft.Win32.SafeHandles;

namespace HarmonyDB.Faults.Platform;

/// <summary>Cases that need their own process: runtime settings at startup, and fatal errors.</summary>
internal static class PlatformCases
{
    /// <summary>The verb with which the program runs one; its name and a directory follow.</summary>
    public const string Verb = "platform-case";

    /// <summary>Takes the lock of a directory and holds it until the input ends.</summary>
    public const string HoldLock = "hold-lock";

    /// <summary>Reads a store on after it, and then the snapshot, was disposed.</summary>
    public const string ReadAfterEnd = "read-after-end";

    /// <summary>Reads a store whose file another process truncated.</summary>
    public const string ReadCutFile = "read-cut-file";

    /// <summary>Uses the disk while the process can open nothing more.</summary>
    public const string OutOfDescriptors = "out-of-descriptors";

    /// <summary>What a case says when it was refused as it should be.</summary>
    public const string Refused = "refused";

    /// <summary>What <see cref="HoldLock"/> says once it has the lock.</summary>
    public const string Held = "held";

    private const int Entries = 2_000;

    /// <summary>Runs a case.</summary>
    /// <returns>The exit code.</returns>
    public static int Run(string name, string folder) => name switch
    {
        HoldLock => Hold(Path.Combine(folder, "lock")),
        ReadAfterEnd => UseAfterEnd(Path.Combine(folder, "store.hdb")),
        ReadCutFile => Cut(Path.Combine(folder, "store.hdb")),
        OutOfDescriptors => OpenTooMuch(folder),
        _ => throw new FormatException($"'{name}' is no case."),
    };

    private static int Hold(string path)
    {
        try
        {
            using var held = new SystemDisk().Lock(path);
            Console.WriteLine(Held);
            Console.In.ReadToEnd();
        }
        catch (FileLockedException)
        {
            Console.WriteLine(Refused);
        }

        return 0;
    }

    private static int UseAfterEnd(string path)
    {
        var store = CreateStore(path);
        var reader = store.BeginRead();
        store.Dispose();

        // The mapping lives until its last reader is gone.
        var count = Count(reader);
        reader.Dispose();
        try
        {
            Count(reader);
        }
        catch (ObjectDisposedException)
        {
            Console.WriteLine(Refused);
        }

        return count == Entries ? 0 : 1;
    }

    private static int Cut(string path)
    {
        using var store = CreateStore(path);
        using var reader = store.BeginRead();
        using (var file = new FileStream(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
        {
            file.SetLength(8_192);
        }

        Console.WriteLine(Count(reader));
        return 0;
    }

    private static int OpenTooMuch(string folder)
    {
        var disk = new SystemDisk();
        disk.Open(Path.Combine(folder, "first"), DiskFileMode.OpenOrCreate).Dispose();
        disk.FlushDirectory(folder);
        Console.WriteLine("ready");

        // Begun now, for the runtime needs descriptors for a thread, and ends the process without.
        using var isFull = new ManualResetEventSlim();
        var hasBegun = false;
        var flush = new Thread(() =>
        {
            isFull.Wait();
            Volatile.Write(ref hasBegun, true);
            disk.FlushDirectory(folder);
        });
        flush.Start();
        var taken = new List<SafeFileHandle>();
        try
        {
            while (true)
            {
                taken.Add(File.OpenHandle("/dev/null"));
            }
        }
        catch (IOException)
        {
            // That was the last one.
        }

        try
        {
            disk.Open(Path.Combine(folder, "second"), DiskFileMode.OpenOrCreate);
        }
        catch (TooManyOpenFilesException)
        {
            // Others close some while the next call waits.
            isFull.Set();
            SpinWait.SpinUntil(
                () => Volatile.Read(ref hasBegun) && flush.ThreadState.HasFlag(ThreadState.WaitSleepJoin));
            taken.ForEach(handle => handle.Dispose());
            flush.Join();
            Console.WriteLine(Refused);
        }

        return disk.Failure is null ? 0 : 1;
    }

    private static Store CreateStore(string path)
    {
        var options = new StoreOptions { Disk = new SystemDisk() };
        using (var store = Store.Open(path, options))
        {
            using var transaction = store.BeginWrite();
            var tree = transaction.OpenTree("t"u8);
            for (var i = 0; i < Entries; i++)
            {
                tree.Put(BitConverter.GetBytes(i), new byte[100]);
            }

            transaction.Commit(Durability.Flushed);
        }

        return Store.Open(path, options);
    }

    private static int Count(ReadTransaction reader)
    {
        var count = 0;
        if (reader.TryOpenTree("t"u8, out var tree))
        {
            foreach (var entry in tree.Range(default, default))
            {
                count += entry.Value.Length == 100 ? 1 : 0;
            }
        }

        return count;
    }
}
