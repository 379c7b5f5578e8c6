using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;
using HarmonyDB.Replication;

namespace HarmonyDB.Node;

/// <summary>Looks for files which show that a node with an empty directory has had a database.</summary>
internal static class DatabaseTraces
{
    /// <summary>Returns what it finds; null for nothing. <see cref="AutomaticRestore"/> checks an archive.</summary>
    /// <exception cref="DataFolderException">The node has no data, and no peer that could send it any.</exception>
    public static EarlierDatabase? Find(NodeSettings settings)
    {
        EarlierDatabase? found = FindAwaitedRestore(settings)
            ?? (settings.Archive is null ? FindBackup(settings) : null);
        bool isAlone = settings.Members.Count == 1 && !settings.Discovery.IsOn;

        // Before any file is created, so that a restore finds the directory empty.
        return found is not null && isAlone && !File.Exists(Path.Combine(settings.DataDirectory, "identity"))
            ? throw new DataFolderException($"This node has no data, and lists no other member. {found.Text}")
            : found;
    }

    private static EarlierDatabase? FindAwaitedRestore(NodeSettings settings) =>
        AwaitedRestore.Read(settings.DataDirectory) is { } awaited
            ? new EarlierDatabase(
                $"The data directory was restored with --initial-cluster, and gets its data from {awaited.Member}. "
                + "Restore that member from the same file, and start it.")
            {
                Restored = (awaited.Index, awaited.Hash),
            }
            : null;

    /// <summary>The node's newest scheduled backup; null if it has none.</summary>
    public static EarlierDatabase? FindBackup(NodeSettings settings) =>
        settings.Backup is { } backup && BackupDirectory.NewestOf(backup.Directory, settings.Name) is { } newest
            ? new EarlierDatabase(
                $"It has saved the backup '{newest}', so it starts no new, empty database. Check the volume. If the "
                + "data of all members is lost, restore that file: harmony snapshot restore, or SnapshotFile.Restore. "
                + "For an empty database, move the backups out of harmony.backup.dir.")
            : null;
}
