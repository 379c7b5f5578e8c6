using HarmonyDB.Messages;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tools;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>
/// What is known of damage to a member's store. Every reader, the writer and the scrub report their findings here, and
/// only those that the device confirms count.
/// </summary>
/// <remarks>Thread-safe. One damaged page is enough to replace the store, so only one is remembered.</remarks>
internal sealed class StoreFindings
{
    private readonly Lock _gate = new();
    private readonly Disk _disk;
    private readonly string _directory;
    private Store? _store;
    private DamageCheck? _check;
    private DamagedPage? _page;
    private bool _isSaved;
    private volatile StoreDamage? _damage;
    private Action<StoreDamage?>? _changed;

    public StoreFindings(Disk disk, string directory, OpenStore open)
    {
        _disk = disk;
        _directory = directory;
        Follow(open);
    }

    /// <summary>The confirmed damage; null if there is none.</summary>
    public StoreDamage? Damage => _damage;

    /// <summary>The finding behind <see cref="Damage"/>, unless that was known at the start.</summary>
    public StoreDamagedException? Cause { get; private set; }

    /// <summary>Whether no entry can be applied.</summary>
    public bool IsStalled => _damage is { Health: StoreHealth.Stalled };

    /// <inheritdoc cref="StoreDamage.IsLost"/>
    public bool IsLost => _damage is { IsLost: true };

    /// <summary>Has a callback get the current state and each change, in order. It must not block.</summary>
    public void Subscribe(Action<StoreDamage?> changed)
    {
        lock (_gate)
        {
            (_changed = changed)(_damage);
        }
    }

    /// <summary>Turns to another store, or with null to none, after which no file is written.</summary>
    public void Follow(OpenStore? open)
    {
        lock (_gate)
        {
            _store = open?.Store;
            _check = open is { Loss: null } ? new DamageCheck(open.Store) : null;
            _page = open?.DamagedPage;
            _isSaved = true;
            if (open is not null)
            {
                Publish(open.Loss is not null ? new StoreDamage(open.Loss, StoreHealth.Stalled, IsLost: true)
                    : _page is not null ? Describe(StoreHealth.Damaged)
                    : null);
            }
        }
    }

    /// <summary>Reads the page of a finding from the device, and records the damage if it is there.</summary>
    /// <param name="found">The finding.</param>
    /// <param name="stalls">Whether the next entry cannot be applied without the page.</param>
    /// <returns>Whether it is confirmed. If not, the operation may be repeated.</returns>
    /// <exception cref="DeviceFailedException">The device has failed to write: the node stops.</exception>
    public bool Confirm(StoreDamagedException found, bool stalls = false)
    {
        lock (_gate)
        {
            if (Reread(found) is not { } page)
            {
                return false;
            }

            if (_page is null || stalls)
            {
                if (_page is null)
                {
                    Cause = found;
                }

                _page = page;
                TrySave();
                Publish(Describe(stalls ? StoreHealth.Stalled : StoreHealth.Damaged));
            }

            return true;
        }
    }

    /// <summary>Forgets the damage if the device no longer has it, and returns whether that was so.</summary>
    /// <remarks>Otherwise it looks again for the space to record the damage and to rebuild the store.</remarks>
    public bool TryRefute()
    {
        lock (_gate)
        {
            if (_page is null || !_check!.Persists(_page))
            {
                return _page is not null && Forget();
            }

            if (!_isSaved)
            {
                TrySave();
            }

            Publish(Describe(_damage?.Health ?? StoreHealth.Damaged));
            return false;
        }
    }

    /// <summary>A whole scrub has found nothing, so the damage that was known at its start is gone.</summary>
    public void Refute(StoreDamage? knownAtStart)
    {
        lock (_gate)
        {
            _check?.ForgetSuspects();
            if (_page is not null && ReferenceEquals(knownAtStart, _damage))
            {
                Forget();
            }
        }
    }

    // Records the state for the next start, if there is space.
    private void TrySave()
    {
        _isSaved = false;
        try
        {
            if (_page is not null)
            {
                FindingMark.Write(_disk, _directory, _page);
            }
            else
            {
                FindingMark.Clear(_disk, _directory);
            }

            _isSaved = true;
        }
        catch (Exception e) when (e is DiskFullException or TooManyOpenFilesException)
        {
            // The next access finds the page again, and a start confirms an old mark before it counts.
        }
    }

    private StoreDamage Describe(StoreHealth health) => new($"{_page}", health)
    {
        MayRebuild = _isSaved && StartupRecovery.HasRoomToRebuild(_disk, _directory, _store!),
    };

    private DamagedPage? Reread(StoreDamagedException found)
    {
        try
        {
            DamagedPage? page = _check?.Confirm(found);

            // A failed write-back makes pages look corrupt that no checkpoint needs. Its remedy is a restart.
            _store?.CheckWriteBack();
            return _disk.Failure is { } failure ? throw failure : page;
        }
        catch (Exception e) when (e is ObjectDisposedException or TooManyReadersException)
        {
            return null;
        }
    }

    private bool Forget()
    {
        _page = null;
        Publish(null);
        TrySave();
        return true;
    }

    private void Publish(StoreDamage? damage)
    {
        if (damage != _damage)
        {
            Cause = damage is null ? null : Cause;
            _damage = damage;
            _changed?.Invoke(damage);
        }
    }
}
