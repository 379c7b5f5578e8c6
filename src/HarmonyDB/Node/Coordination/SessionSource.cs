using System.Collections.Concurrent;
using Akka.Actor;
using HarmonyDB.Client;

namespace HarmonyDB.Coordination;

/// <summary>Gives the leases of one ActorSystem that have equal settings their common session.</summary>
/// <remarks>Thread-safe.</remarks>
/// <param name="settings">The leases' settings.</param>
/// <param name="connect">
/// Gives the database. Called late: the split brain resolver's lease exists before it does.
/// </param>
/// <param name="time">The clock.</param>
/// <param name="stopped">Ends all sessions.</param>
internal sealed class SessionSource(
    HarmonyLeaseSettings settings, Func<IHarmonyDb> connect, TimeProvider time, CancellationToken stopped)
{
    private readonly Lock _lock = new();
    private Task<LeaseSession>? _session;

    public HarmonyLeaseSettings Settings => settings;

    /// <summary>The source of a system for these settings.</summary>
    public static SessionSource Of(ActorSystem system, HarmonyLeaseSettings settings)
    {
        Sources sources = new Provider().Apply(system);
        return sources.BySettings.GetOrAdd(settings, _ => new SessionSource(
            settings, () => HarmonyDb.Connect(system, settings.Database), TimeProvider.System, sources.Stopped.Token));
    }

    /// <summary>The token of a lease that a system holds; else null.</summary>
    public static FencingToken? TokenOf(ActorSystem system, string leaseName) => new Provider().Apply(system).BySettings
        .Values.Select(source => source.TokenOf(leaseName)).FirstOrDefault(token => token is not null);

    /// <summary>The session that is alive or being started; else a new one.</summary>
    public Task<LeaseSession> GetAsync()
    {
        lock (_lock)
        {
            if (_session is null
                || (_session.IsCompleted && !(_session.IsCompletedSuccessfully && _session.Result.CheckAlive())))
            {
                _session = Task.Run(() => LeaseSession.StartAsync(connect(), settings, time, stopped), stopped);
            }

            return _session;
        }
    }

    private FencingToken? TokenOf(string leaseName) =>
        Volatile.Read(ref _session) is { IsCompletedSuccessfully: true } session
            ? session.Result.TokenOf(settings.KeyPrefix + leaseName)
            : null;

    private sealed class Sources : IExtension
    {
        public Sources(ActorSystem system) =>
            system.WhenTerminated.ContinueWith(_ => Stopped.Cancel(), TaskScheduler.Default);

        public ConcurrentDictionary<HarmonyLeaseSettings, SessionSource> BySettings { get; } = new();

        public CancellationTokenSource Stopped { get; } = new();
    }

    private sealed class Provider : ExtensionIdProvider<Sources>
    {
        public override Sources CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
