using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;

namespace HarmonyDB.DataFolder;

/// <summary>Finds the configurations in a log.</summary>
internal static class ConfigurationReader
{
    private const long ReadBytes = 1 << 20;

    /// <summary>All of them, oldest first.</summary>
    /// <param name="log">The log.</param>
    /// <param name="from">The first entry to look at; must be in the log, or the one after its end.</param>
    public static IEnumerable<(LogIndex Index, ClusterConfiguration Configuration)> Read(
        SegmentedLog log, ulong from) => Read(Entries(log, from));

    /// <summary>The configurations that can still be read from a log that does not open, in write order.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="directory">The log's directory.</param>
    /// <param name="ownerId">The log's owner id.</param>
    public static IEnumerable<(LogIndex Index, ClusterConfiguration Configuration)> ReadDamaged(
        Disk disk, string directory, UInt128 ownerId) =>
        Read(DamagedLog.ReadEntries(disk, directory, ownerId, (byte)EntryKind.Configuration));

    private static IEnumerable<(LogIndex Index, ClusterConfiguration Configuration)> Read(
        IEnumerable<LogEntry> entries) => entries
            .Where(e => e.Kind == (byte)EntryKind.Configuration)
            .Select(e => (new LogIndex(e.Index), ClusterConfiguration.Parse(e.Payload.Span)));

    private static IEnumerable<LogEntry> Entries(SegmentedLog log, ulong from)
    {
        var entries = new List<LogEntry>();
        for (ulong next = from; next <= log.LastIndex; next += (ulong)entries.Count)
        {
            entries.Clear();
            log.Read(next, log.LastIndex + 1, ReadBytes, entries);
            foreach (LogEntry entry in entries)
            {
                yield return entry;
            }
        }
    }
}
