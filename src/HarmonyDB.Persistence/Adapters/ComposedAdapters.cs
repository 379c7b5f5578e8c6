using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Akka.Persistence.Journal;
using HarmonyDB.Hosting;

namespace HarmonyDB.Persistence;

/// <summary>
/// A journal's event adapters. Akka.Persistence uses only the most specific binding of a type, and joins the results of
/// its adapters. Here every binding takes part, as <see cref="CombinedAdapter"/> describes. Thread-safe.
/// </summary>
internal sealed class ComposedAdapters : EventAdapters
{
    private static readonly ConditionalWeakTable<ActorSystem, ConcurrentDictionary<string, EventAdapters>> Known = [];

    private static readonly FieldInfo? OfJournal =
        typeof(WriteJournalBase).GetField("_eventAdapters", BindingFlags.Instance | BindingFlags.NonPublic);

    private readonly ConcurrentDictionary<Type, IEventAdapter> _byType = new();
    private readonly AdapterBinding[] _bindings;

    private ComposedAdapters(ActorSystem system, AdapterBinding[] bindings)
        : base(new(), [], system.Log) => _bindings = bindings;

    /// <summary>The adapters of a journal; Akka.Persistence's own if there is nothing to compose.</summary>
    /// <exception cref="ConfigurationException">They cannot be composed.</exception>
    public static EventAdapters Of(ActorSystem system, string pluginId) =>
        Known.GetOrCreateValue(system).GetOrAdd(pluginId, id => Create((ExtendedActorSystem)system, id));

    /// <summary>Makes Akka.Persistence's base class of a journal use them for writes and recoveries.</summary>
    public static void Install(WriteJournalBase journal, ActorSystem system, string pluginId)
    {
        if (Of(system, pluginId) is ComposedAdapters composed)
        {
            OfJournal!.SetValue(journal, composed);
        }
    }

    public override IEventAdapter Get(Type type) => _byType.GetOrAdd(type, Compose);

    private static EventAdapters Create(ExtendedActorSystem system, string pluginId)
    {
        Config section = system.Settings.Config.GetConfig(pluginId);
        (Type Type, string[] Names)[] bound =
        [
            .. from binding in EntriesOf(section, "event-adapter-bindings")
               let names = binding.Value.IsArray() ? binding.Value.GetStringList() : [binding.Value.GetString()]
               select (Type.GetType(binding.Key, throwOnError: true)!, names.ToArray()),
        ];
        ThrowIfAkkaRefuses(section, bound);
        EventAdapters standard = Akka.Persistence.Persistence.Instance.Apply(system).AdaptersFor(pluginId);
        string[] used = [.. bound.SelectMany(binding => binding.Names).Distinct()];
        if (used.Length < 2)
        {
            return standard;
        }

        if (OfJournal?.FieldType != typeof(EventAdapters))
        {
            throw new ConfigurationException(
                $"With this version of Akka.NET, the event adapters \"{used[0]}\" and \"{used[1]}\" of {pluginId} "
                + $"could turn each other off. Join them into one, or use Akka.NET {AkkaChanges.TestedVersion}.");
        }

        var adapters = used.ToDictionary(name => name, name => Instantiate(system, ClassOf(section, name)));
        return new ComposedAdapters(
            system, [.. bound.Select(each => new AdapterBinding(each.Type, [.. each.Names.Select(n => adapters[n])]))]);
    }

    // Akka.Persistence throws for this while it creates the journal, where only a timeout would show it.
    private static void ThrowIfAkkaRefuses(Config section, (Type Type, string[] Names)[] bound)
    {
        foreach ((Type type, string[] names) in bound)
        {
            if (Array.FindAll(names, name => OnlyWrites(ClassOf(section, name))) is [var first, var second, ..])
            {
                throw new ConfigurationException(
                    $"The write adapters \"{first}\" and \"{second}\" are both bound to {type}, which Akka.Persistence "
                    + "does not allow. Join them into one, or bind one of them to other types.");
            }
        }

        static bool OnlyWrites(Type adapter) =>
            adapter.IsAssignableTo(typeof(IWriteEventAdapter)) && !adapter.IsAssignableTo(typeof(IEventAdapter));
    }

    private static IEnumerable<KeyValuePair<string, HoconValue>> EntriesOf(Config section, string path) =>
        section.GetConfig(path) is { IsEmpty: false } entries ? entries.AsEnumerable() : [];

    private static Type ClassOf(Config section, string name) =>
        EntriesOf(section, "event-adapters").FirstOrDefault(adapter => adapter.Key == name).Value is { } type
            ? Type.GetType(type.GetString(), throwOnError: true)!
            : throw new ConfigurationException($"The event adapter \"{name}\" is bound, but is not defined.");

    private static object Instantiate(ExtendedActorSystem system, Type type)
    {
        try
        {
            return Activator.CreateInstance(type, system)!;
        }
        catch (MissingMethodException)
        {
            return Activator.CreateInstance(type)!;
        }
    }

    private IEventAdapter Compose(Type type)
    {
        // A binding is as specific as the number of other bindings that are for its base types.
        AdapterBinding[] matching = Array.FindAll(_bindings, binding => type.IsAssignableTo(binding.Type));
        return matching is []
            ? IdentityEventAdapter.Instance
            : new CombinedAdapter(
                [.. matching.OrderByDescending(each => matching.Count(other => each.Type.IsAssignableTo(other.Type)))]);
    }
}
