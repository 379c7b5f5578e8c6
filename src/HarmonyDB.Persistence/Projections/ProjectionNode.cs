using Akka;
using Akka.Actor;
using Akka.Actor.Setup;
using HarmonyDB.Client;
using HarmonyDB.Configuration;

namespace HarmonyDB.Persistence;

/// <summary>The projections of one ActorSystem: starts them, finds them by name, and stops them. Thread-safe.</summary>
internal sealed class ProjectionNode : IExtension
{
    // Together below the default timeout of the shutdown's phase.
    private static readonly TimeSpan HandlerStopTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RevokeTimeout = TimeSpan.FromSeconds(1);

    private readonly ExtendedActorSystem _system;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _lock = new();
    private readonly Queue<Action<ActorSystem>> _registrations;
    private readonly Dictionary<string, ProjectionContext> _projections = new(StringComparer.Ordinal);
    private readonly Dictionary<string, OwnerLease> _leases = new(StringComparer.Ordinal);
    private readonly List<Task> _runners = [];

    private ProjectionNode(ExtendedActorSystem system)
    {
        _system = system;
        _registrations =
            new(system.Settings.Setup.Get<Registrations>() is { HasValue: true } given ? given.Value.All : []);

        // Before the node leaves its cluster, while it can still give its projections up.
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseServiceStop, "harmony-projections", StopAsync);
        system.WhenTerminated.ContinueWith(_ => _stopping.CancelAsync(), TaskScheduler.Default);
    }

    /// <summary>All projections. Those that were registered with Akka.Hosting are started first.</summary>
    public IReadOnlyCollection<ProjectionContext> All
    {
        get
        {
            lock (_lock)
            {
                StartRegistered();
                return [.. _projections.Values];
            }
        }
    }

    public static ProjectionNode Of(ActorSystem system) => new Provider().Apply(system);

    /// <summary>The path of a system's default journal.</summary>
    public static string DefaultJournalOf(ActorSystem system) =>
        system.Settings.Config.GetString("akka.persistence.journal.plugin", HarmonyPersistence.JournalId);

    /// <summary>Starts the registered projections. An actor that asks for one earlier has that effect too.</summary>
    public void StartRegistered()
    {
        lock (_lock)
        {
            while (_registrations.TryDequeue(out Action<ActorSystem>? start))
            {
                start(_system);
            }
        }
    }

    /// <exception cref="ArgumentException">There is no such projection.</exception>
    public ProjectionContext Find(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        lock (_lock)
        {
            StartRegistered();
            return _projections.GetValueOrDefault(name) ?? throw new ArgumentException(
                $"This node has no projection \"{name}\". Add it with WithHarmonyProjection on every node"
                + (_projections.Count == 0 ? "." : $", or use one of: {string.Join(", ", _projections.Keys)}."),
                nameof(name));
        }
    }

    /// <summary>Adds a projection, and campaigns for it if the node has the role.</summary>
    /// <param name="projection">The projection.</param>
    /// <param name="role">One of <c>akka.cluster.roles</c>; null for any node.</param>
    /// <param name="database">Replaces the journal's database; null for none.</param>
    public void Start(Projection projection, string? role, IHarmonyDb? database = null)
    {
        var journal = PluginSettings.From(_system, projection.JournalPluginId ?? DefaultJournalOf(_system));
        database ??= HarmonyDb.Connect(_system, journal.Database);
        var context = new ProjectionContext(_system, projection, journal, database);
        CancellationToken stopping = _stopping.Token;
        lock (_lock)
        {
            if (!_projections.TryAdd(projection.Name, context))
            {
                throw new ArgumentException(
                    $"This node has the projection \"{projection.Name}\" already. A program has one version of each.",
                    nameof(projection));
            }

            if (database is HarmonyDb { Settings.Compaction.Mode: CompactionMode.Off })
            {
                context.Log.NoCompaction();
            }

            // Without the flow, the tasks would inherit the caller's span and logging scopes forever.
            using AsyncFlowControl detached = ExecutionContext.SuppressFlow();
            _runners.Add(Task.Run(() => context.Metrics.SampleAsync(context.Catalog, stopping)));
            if (role is null || _system.Settings.Config.GetStringList("akka.cluster.roles", []).Contains(role))
            {
                _leases.TryAdd(journal.Database ?? "", new OwnerLease(database, stopping));
                var runner = new ProjectionRunner(context, _leases[journal.Database ?? ""]);
                _runners.Add(Task.Run(() => runner.RunAsync(stopping)));
            }
        }
    }

    private async Task<Done> StopAsync()
    {
        Task[] runners;
        OwnerLease[] leases;
        lock (_lock)
        {
            runners = [.. _runners, _stopping.CancelAsync()];
            leases = [.. _leases.Values];
        }

        await Task.WhenAll(runners).WaitAsync(HandlerStopTimeout)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(leases.Select(lease => lease.RevokeAsync(RevokeTimeout))).ConfigureAwait(false);
        return Done.Instance;
    }

    /// <summary>What <c>WithHarmonyProjection</c> has registered with one ActorSystem's builder.</summary>
    public sealed class Registrations : Setup
    {
        public List<Action<ActorSystem>> All { get; } = [];
    }

    private sealed class Provider : ExtensionIdProvider<ProjectionNode>
    {
        public override ProjectionNode CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
