using Akka.Actor;
using Akka.Configuration;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;

namespace HarmonyDB.Persistence;

/// <summary>
/// A journal's events in transactions, and its rules. It is a service of the host for the default journal; for another
/// journal, or without a host, create it wherever it is needed.
/// </summary>
/// <remarks>Thread-safe. It holds nothing to dispose. All of it needs cluster version 9.</remarks>
public sealed class HarmonyEvents
{
    private readonly ActorSystem _system;
    private readonly string _pluginId;
    private readonly Lazy<(string? Database, RuleSet Rules)> _journal;

    /// <summary>Creates the service. It reads and writes nothing.</summary>
    /// <param name="system">The ActorSystem, whose serializers and event adapters apply.</param>
    /// <param name="journalPluginId">The path of the journal's plugin; null for the default journal.</param>
    /// <exception cref="ConfigurationException">
    /// That journal is not one of HarmonyDB's. For the default journal, the first use throws this, since a host has the
    /// service even if it has no journal.
    /// </exception>
    public HarmonyEvents(ActorSystem system, string? journalPluginId = null)
    {
        ArgumentNullException.ThrowIfNull(system);
        _system = system;
        _pluginId = journalPluginId ?? PluginSettings.DefaultJournalOf(system);
        _journal = new(() => (PluginSettings.From(system, _pluginId).Database, RuleSet.Of(system, _pluginId)));
        if (journalPluginId is not null)
        {
            _ = _journal.Value;
        }
    }

    private RuleSet Rules
    {
        get
        {
            RuleRegistrations.Of(_system)?.Start(_system);
            return _journal.Value.Rules;
        }
    }

    /// <summary>The journal, as a part of the running transaction. It reads and writes nothing.</summary>
    /// <param name="scope">
    /// The scope that <c>TransactAsync</c> has given to its body, in the journal's database.
    /// </param>
    /// <exception cref="InvalidOperationException">It is another scope.</exception>
    public TransactionEvents In(ICollectionScope scope)
    {
        TransactionStreams streams = scope.Streams(_journal.Value.Rules.Store.JournalName);
        return HostedCollections.IsOfAnotherDatabase(_system, streams.Scope.Runner!, _journal.Value.Database)
            ? throw new InvalidOperationException(
                $"The journal {_pluginId} is in another database than these collections, and no transaction spans two. "
                + "Use the collections of the journal's database.")
            : new TransactionEvents(streams, Rules);
    }

    /// <summary>Adds a rule to this node until its ActorSystem stops; for programs without Akka.Hosting.</summary>
    /// <remarks>Call it before any actor writes.</remarks>
    /// <param name="rule">The rule. It is not disposed.</param>
    /// <param name="collections">What it writes, in the journal's database. All rules of a journal share them.</param>
    /// <param name="pending">As in <c>WithHarmonyRule</c>.</param>
    /// <exception cref="ArgumentException">The rule names another journal, or its name is taken.</exception>
    public void AddRule(JournalRule rule, HarmonyCollections collections, bool pending = false)
    {
        ArgumentNullException.ThrowIfNull(rule);
        ArgumentNullException.ThrowIfNull(collections);
        if ((rule.JournalPluginId ?? _pluginId) != _pluginId)
        {
            throw new ArgumentException($"The rule is for {rule.JournalPluginId}, and not {_pluginId}.", nameof(rule));
        }

        _journal.Value.Rules.Add(new LocalRule(new HandlerInstances<JournalRule>(rule), pending), collections);
    }

    /// <summary>
    /// Makes a rule of this node active in a journal that has events under its prefix, while that is in use. If the
    /// rule is active, it only raises its minimum version to this node's.
    /// </summary>
    /// <remarks>
    /// First deploy the rule everywhere with <c>pending: true</c>: from the end of this call, the journal rejects
    /// writers that lack it. Near that end, writers under the prefix wait briefly. After an interruption, call it
    /// again; each event counts once, also if several nodes call it at the same time.
    /// </remarks>
    /// <param name="name">The rule's name.</param>
    /// <param name="replay">
    /// Whether the old events pass through the rule first; after a drop, only those since then. Without that, its
    /// collections must be current already.
    /// </param>
    /// <param name="progress">Gets the progress after each step.</param>
    /// <param name="cancellationToken">Interrupts the adoption.</param>
    /// <exception cref="ArgumentException">This node has no such rule.</exception>
    /// <exception cref="RuleAdoptionException">An old event breaks the rule, or is deleted.</exception>
    /// <exception cref="RuleFailedException">The rule has a bug.</exception>
    /// <exception cref="ConfigurationException">A move from SQL into the journal is unfinished.</exception>
    /// <exception cref="HarmonyException">
    /// The database was unavailable for the journal's <c>request-timeout</c>.
    /// </exception>
    public Task AdoptAsync(
        string name,
        bool replay = true,
        IProgress<RuleAdoptionProgress>? progress = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(name);
        LocalRule rule = Rules.Find(name) ?? throw new ArgumentException(
            $"This node has no rule \"{name}\" in the journal {_pluginId}. Add it with WithHarmonyRule.", nameof(name));
        return Background.RunAsync(
            () => new RuleAdoption(_journal.Value.Rules, rule, replay, progress).RunAsync(cancellationToken));
    }

    /// <summary>
    /// Ends the enforcement of a rule, which this node need not have. Its collections stay. Writes then fail on nodes
    /// that have it without <c>pending: true</c>.
    /// </summary>
    /// <param name="name">The rule's name.</param>
    /// <param name="forget">Whether to remove its record too, so that an adoption would replay all events.</param>
    /// <param name="cancellationToken">Cancels the wait; the drop may still happen.</param>
    /// <returns>False if the journal has no such rule.</returns>
    /// <exception cref="AuthException">The application's login lacks the role <c>journal-repair</c>.</exception>
    public Task<bool> DropAsync(string name, bool forget = false, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(name);
        return _journal.Value.Rules.Streams.DropRuleAsync(name, forget, cancellationToken);
    }

    /// <summary>
    /// The rules that the journal has recorded, in the order of their names. The read is linearizable.
    /// </summary>
    public Task<IReadOnlyList<JournalRuleStatus>> ListRulesAsync(CancellationToken cancellationToken = default) =>
        _journal.Value.Rules.Streams.ListRulesAsync(cancellationToken);
}
