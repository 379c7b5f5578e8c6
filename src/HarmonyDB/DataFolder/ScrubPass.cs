using HarmonyDB.Replication;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tools;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>
/// Verifies a data directory once, on the device: first all that a start verifies, then the store's trees.
/// <see cref="StoreScrub"/> and the simulator both run this class.
/// </summary>
/// <remarks>For one thread at a time.</remarks>
/// <param name="files">The directory.</param>
/// <param name="rewriteMetadata">Has the store's writer execute a <see cref="RewriteMetadataEffect"/>.</param>
/// <param name="from">Where in the trees an earlier process has left off; empty for a whole pass.</param>
internal sealed class ScrubPass(
    NodeFiles files, Action rewriteMetadata, (ReadOnlyMemory<byte> Tree, ReadOnlyMemory<byte> Key) from = default)
{
    private readonly StoreDamage? _knownAtStart = files.Findings.Damage;
    private LogScrubber? _log;
    private bool _hasFoundDamage;

    /// <summary>Whether it began at the beginning.</summary>
    public bool IsWhole { get; } = from.Tree.IsEmpty;

    /// <summary>Where it continues in the trees.</summary>
    public (ReadOnlyMemory<byte> Tree, ReadOnlyMemory<byte> Key) Position { get; private set; } = from;

    public bool IsDone { get; private set; }

    /// <summary>Verifies about so many bytes.</summary>
    /// <returns>How many it has verified; 0 if it is done, or has to try again later.</returns>
    public long Step(long bytes)
    {
        try
        {
            Store store = files.Store;
            if (IsWhole && _log is null)
            {
                if (!store.IsMetadataIntact() && IsDeviceReading())
                {
                    rewriteMetadata();
                }

                _log = files.LogUpkeep.BeginScrub(IsDeviceReading);
            }

            return IsDone ? 0 : _log is { IsDone: false } ? _log.Step(bytes) : VerifyTrees(store, bytes);
        }
        catch (Exception e) when (e is ObjectDisposedException or TooManyReadersException)
        {
            return 0;
        }
    }

    private bool IsDeviceReading() => new DamageCheck(files.Store).IsDeviceReading;

    private long VerifyTrees(Store store, long bytes)
    {
        var scrubber = new Scrubber(store) { Position = Position };
        bool continues = scrubber.Step(bytes);
        if (scrubber.Report.Damage is [var damage, ..])
        {
            // What lies below the page was skipped, so the step is repeated after a wrong read.
            if (!files.Findings.Confirm(store.File.Damaged(damage.Page.Value, damage.Reason)))
            {
                return 0;
            }

            _hasFoundDamage = true;
        }

        Position = scrubber.Position;
        IsDone = !continues;
        if (IsDone && IsWhole && !_hasFoundDamage)
        {
            files.Findings.Refute(_knownAtStart);
        }

        return scrubber.Report.VerifiedBytes;
    }
}
