using HarmonyDB.Configuration;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Log;

namespace HarmonyDB.DataFolder;

/// <summary>Reads a replica's state from a data directory, and checks that its files agree.</summary>
internal static class ReplicaRestoration
{
    /// <summary>What a replica starts from.</summary>
    /// <exception cref="DataFolderException">Identity and log contradict each other.</exception>
    public static ReplicaRestore Restore(this NodeFiles files, MemberSettings self)
    {
        SegmentedLog log = files.Log;
        string directory = files.Directory;
        ConfigurationCopy applied = files.ReadApplied();
        List<(LogIndex Index, ClusterConfiguration Configuration)> configurations =
            ReadConfigurations(log, applied);
        ClusterConfiguration? configuration = configurations.Count == 0 ? null : configurations[^1].Configuration;
        // A member that has joined and has no entry yet has at least a term.
        if (files.Identity.ClusterId != 0 && log.LastIndex == 0
            && (log.HardState.Term == 0 || configuration is not null))
        {
            throw new DataFolderException(
                $"'{directory}' belongs to cluster {files.Identity.ClusterId:x16}, but its log is empty: part of the "
                    + "directory was lost. "
                + DirectoryChecks.RemedyForLoss);
        }

        if (configuration is not null && files.Identity.ClusterId == 0)
        {
            // A crash between the first log entry and the identity file. The log is authoritative, so write the
            // identity again.
            ClusterMember member = configuration.Find(files.Identity.BirthId)
                ?? throw new DataFolderException($"The log in '{directory}' belongs to another data directory. Put "
                    + "the original files back.");
            files.SaveIdentity(configuration.ClusterId, member.Id.Value);
        }

        if (configuration is not null)
        {
            DirectoryChecks.RefuseForeignIdentity(files.Identity, configuration, directory);
        }

        if (log.LastIndex < files.Keyspace.AppliedIndex)
        {
            throw new DataFolderException(
                $"The store in '{directory}' has applied entry {files.Keyspace.AppliedIndex}, but the log ends at "
                    + $"{log.LastIndex}: part of the directory was lost. "
                + DirectoryChecks.RemedyForLoss);
        }

        LogHardState hard = log.HardState;
        if (configuration is not null && log.LastIndex < hard.Commit)
        {
            // The commit index is written only once its entries are durable (R58). The exception is the first entry,
            // which may be torn off before the directory is a member's.
            throw new DataFolderException(
                $"The log in '{directory}' says that entry {hard.Commit} is committed, but ends at {log.LastIndex}: "
                    + "part of the directory was lost. "
                + DirectoryChecks.RemedyForLoss);
        }

        return new ReplicaRestore(
            new NodeIdentity(
                self.Name, self.RaftAddress, self.ClientUrls, files.Identity.BirthId, files.Identity.ClusterId,
                files.Identity.MemberId)
            { Replaces = files.Identity.Replaces },
            configuration,
            configurations.Count == 0 ? default : configurations[^1].Index,
            new HardState(
                new Term(hard.Term),
                new MemberId(hard.Vote),
                new LogIndex(Math.Max(hard.Commit, applied.Applied))),
            new LogIndex(log.FirstIndex),
            new LogIndex(log.LastIndex),
            TermBoundaries(log),
            new LogIndex(applied.Applied))
        {
            StoreDamage = files.Findings.Damage,
            EarlierConfigurations = [.. configurations.SkipLast(1)],
            OlderDurable = new LogIndex(files.Store.OlderDurableMark),
            PartialSnapshot = IncomingSnapshot.FindPartial(files.Disk, directory),
            Damage = files.Identity.Replaces == default ? "" : Quarantine.ReadFinding(files.Disk, directory),
        };
    }

    // Includes the term of the entry before the first one, which log matching needs (R42).
    private static List<(LogIndex FirstIndex, Term Term)> TermBoundaries(SegmentedLog log)
    {
        ulong baseIndex = log.FirstIndex - 1;
        ulong baseTerm = log.TermAt(baseIndex);
        var boundaries = new List<(LogIndex FirstIndex, Term Term)>();
        if (baseTerm > 0)
        {
            boundaries.Add((new LogIndex(baseIndex), new Term(baseTerm)));
        }

        boundaries.AddRange(log.TermBoundaries.Where(b => b.Term > baseTerm)
            .Select(b => (new LogIndex(b.FirstIndex), new Term(b.Term))));
        return boundaries;
    }

    // The store holds the newest applied configuration, written in the commit that applied it. The log, which may start
    // later, holds the newer ones (R3, R46).
    private static List<(LogIndex Index, ClusterConfiguration Configuration)> ReadConfigurations(
        SegmentedLog log, ConfigurationCopy applied)
    {
        var found = new List<(LogIndex Index, ClusterConfiguration Configuration)>();
        if (applied.Index > 0)
        {
            found.Add((new LogIndex(applied.Index), ClusterConfiguration.Parse(applied.Payload)));
        }

        found.AddRange(ConfigurationReader.Read(log, Math.Max(applied.Applied + 1, log.FirstIndex)));
        return found;
    }
}
