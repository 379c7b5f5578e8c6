using Akka.Actor;
using Akka.Actor.Setup;

namespace HarmonyDB.Persistence;

/// <summary>
/// What <c>WithHarmonyProjection</c> has registered. A projection's name is known only once it is created, and its
/// constructor may wait for a service that is looking for another projection. So each has a lock of its own, and a
/// search never blocks on one. Thread-safe once the ActorSystem exists.
/// </summary>
internal sealed class ProjectionRegistrations : Setup
{
    private static readonly TimeSpan SearchTimeout = TimeSpan.FromSeconds(30);

    private readonly List<Registration> _all = [];

    public bool HaveStarted => _all.TrueForAll(registration => registration.HasStarted);

    public Registration Add(Type type, Action<ActorSystem> start)
    {
        _all.Add(new Registration(type, start));
        return _all[^1];
    }

    /// <summary>Starts projections ahead of their turn, until the one that a caller needs is there.</summary>
    /// <returns>Why one of them could not be created yet, if that happened.</returns>
    public Exception? StartUntil(ActorSystem system, Func<bool> isFound)
    {
        List<Registration> untried = [.. _all.OrderBy(registration => registration.SearchOrder)];
        SpinWait.SpinUntil(
            () =>
            {
                untried.RemoveAll(registration => isFound() || registration.TryStart(system));
                return untried is [];
            },
            SearchTimeout);
        return _all.Find(registration => registration is { HasStarted: false, Error: not null })?.Error;
    }

    internal sealed class Registration(Type type, Action<ActorSystem> start)
    {
        private readonly Lock _lock = new();
        private volatile bool _hasStarted;

        public bool HasStarted => _hasStarted;

        public Exception? Error { get; private set; }

        /// <summary>Read models with few services come first: they are the least likely to need the searcher.</summary>
        public (bool, int?) SearchOrder { get; } = (
            type.IsAssignableTo(typeof(ExternalProjection)),
            type.GetConstructors().Max(constructor => (int?)constructor.GetParameters().Length) ?? 1);

        public void Start(ActorSystem system)
        {
            lock (_lock)
            {
                if (!_hasStarted)
                {
                    start(system);
                    _hasStarted = true;
                }
            }
        }

        /// <summary>Leaves a failure to <see cref="Start"/>. Returns false if another thread is trying.</summary>
        public bool TryStart(ActorSystem system)
        {
            if (_lock.IsHeldByCurrentThread || !_lock.TryEnter())
            {
                return _lock.IsHeldByCurrentThread;
            }

            try
            {
                Start(system);
            }
            catch (Exception e)
            {
                Error = e;
            }
            finally
            {
                _lock.Exit();
            }

            return true;
        }
    }
}
