using HarmonyDB.Actors;
using HarmonyDB.Archive;
using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.Node;

/// <summary>
/// The node that would bootstrap a database restores the archive instead. Only an archive that was listed and found
/// empty permits the bootstrap, also without <see cref="ArchiveOptions.RestoreIfEmpty"/>.
/// </summary>
internal sealed class AutomaticRestore(ArchiveSource source)
{
    private const string ForEmptyDatabase = "For a new, empty database, give it an archive of its own.";

    /// <summary>The progress of the restore, for the health check; null if none runs.</summary>
    public string? Activity { get; private set; }

    private NodeSettings Settings => source.Node.Settings;

    /// <exception cref="ArchiveException">The node must wait, for this reason.</exception>
    public async Task StepAsync(CancellationToken token)
    {
        NodeIncarnation blank = source.Node.Incarnation;
        if (!source.Node.View.AwaitsArchive || blank.OpenFiles is null)
        {
            return;
        }

        ArchiveContent archive = await ArchiveContent.ReadAsync(source.RetryingObjects(), token).ConfigureAwait(false);
        if (archive.Timelines is [] && Settings.Joins)
        {
            throw new ArchiveException(
                ArchiveFailure.NotRestorable,
                "The archive is empty, and harmony.cluster.join = on (AllowBootstrap = false) forbids a new database.");
        }

        if (archive.Timelines is [] && DatabaseTraces.FindBackup(Settings) is { } backup)
        {
            throw new ArchiveException(
                ArchiveFailure.NotRestorable, $"This node has no data, and the archive is empty. {backup.Text}");
        }

        if (archive.Timelines is [])
        {
            source.Node.Paths.Local("raft").Tell(new PermitBootstrap());
            return;
        }

        if (!source.Options.RestoreIfEmpty)
        {
            throw new ArchiveException(
                ArchiveFailure.Conflict,
                "The archive has a database, and harmony.archive.restore-if-empty (RestoreIfEmpty) is off. Turn it on. "
                + "Or stop all nodes, delete their data directories, and run: harmony archive restore URL --take-over. "
                + ForEmptyDatabase);
        }

        TimeSpan quiet = (await source.Objects.ProbeAsync(token).ConfigureAwait(false)).At - archive.ChangedAt;
        if (quiet < source.Options.RestoreAfter)
        {
            throw new ArchiveException(
                ArchiveFailure.Conflict,
                $"A cluster wrote to the archive {quiet.TotalSeconds:f0} s ago, and may still run. The restore begins "
                + $"after {source.Options.RestoreAfter.TotalSeconds:f0} s without a write (restore-after). "
                + ForEmptyDatabase);
        }

        try
        {
            await RestoreAsync(archive, blank, token).ConfigureAwait(false);
        }
        catch (ArchiveException e) when (e.Failure == ArchiveFailure.NotRestorable)
        {
            throw new ArchiveException(e.Failure, $"{e.Message} {ForEmptyDatabase}", e);
        }
        finally
        {
            Activity = null;
            StagedDirectory.Discard(Settings.DataDirectory);
        }
    }

    private async Task RestoreAsync(ArchiveContent archive, NodeIncarnation blank, CancellationToken token)
    {
        var options = new ArchiveRestoreOptions
        {
            Name = Settings.Name,
            RaftAddress = Settings.Self.RaftAddress,
            ClientUrls = Settings.Self.ClientUrls,
            OtherMembers = [.. Settings.Members.Where(m => m.Name != Settings.Name).Select(m => m.RaftAddress)],
            Progress = done => Activity = $"This node is restoring the database from the archive: {100 * done:f0} %.",
        };
        StagedDirectory.Discard(Settings.DataDirectory);
        ArchiveRestoreResult restored = await ArchiveRestore
            .RunAsync(archive, StagedDirectory.PathIn(Settings.DataDirectory), options, token).ConfigureAwait(false);

        // A node with data may have appeared meanwhile, or the old cluster may have returned.
        ArchiveContent after = await ArchiveContent.ReadAsync(archive.Objects, token).ConfigureAwait(false);
        if (source.Node.View.AwaitsArchive && after.ChangedAt == archive.ChangedAt)
        {
            await archive.Catalog.TakeOverAsync(restored.Member.ClusterId, restored.Source, token)
                .ConfigureAwait(false);
            new MajorityMark(new SystemDisk(), Settings.DataDirectory, restored.Member.ClusterId).Set();
            StagedDirectory.Commit(new SystemDisk(), Settings.DataDirectory);
            source.Node.Fail(new PartFailed("All data directories were empty", new RestoredException(
                $"the archive is restored as of {ArchiveRange.Format(restored.Time)}.")));
            await Task.Delay(Timeout.Infinite, blank.Ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
