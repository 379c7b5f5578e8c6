using Akka.Persistence.Journal;

namespace HarmonyDB.Persistence;

/// <summary>The adapters that are bound to a type, in the order of their registration.</summary>
internal sealed record AdapterBinding(Type Type, object[] Adapters);

/// <summary>All adapters that apply to one type of event. Each gets the event, and never another's result.</summary>
/// <param name="bindings">Their bindings, the most specific first.</param>
internal sealed class CombinedAdapter(AdapterBinding[] bindings) : IEventAdapter
{
    private readonly IWriteEventAdapter[] _writers =
        [.. bindings.SelectMany(binding => binding.Adapters).Distinct().OfType<IWriteEventAdapter>()];

    private readonly IReadEventAdapter[][] _readers = ReadersOf(bindings);

    /// <summary>The first manifest that is not empty.</summary>
    public string Manifest(object evt) =>
        _writers.Select(writer => writer.Manifest(evt)).FirstOrDefault(manifest => manifest is [_, ..]) ?? "";

    /// <summary>The result of the first adapter that converts the event, with the tags of all.</summary>
    public object ToJournal(object evt)
    {
        if (_writers is [var only])
        {
            return only.ToJournal(evt);
        }

        object stored = evt;
        List<string> tags = [];
        foreach (IWriteEventAdapter writer in _writers)
        {
            object result = writer.ToJournal(evt);
            if (result is Tagged tagged)
            {
                tags.AddRange(tagged.Tags);
                result = tagged.Payload;
            }

            stored = stored == evt ? result : stored;
        }

        return tags is [] ? stored : new Tagged(stored, tags);
    }

    /// <summary>The events of the most specific binding that converts or drops the event.</summary>
    /// <remarks>
    /// Adapters say that an event is not theirs in two ways: they return it as it is, or they return nothing. So within
    /// a binding only conversions count, and the event is dropped only if no adapter returns anything.
    /// </remarks>
    public IEventSequence FromJournal(object evt, string manifest)
    {
        foreach (IReadEventAdapter[] readers in _readers)
        {
            List<object> converted = [];
            bool isPassedOn = false;
            foreach (IReadEventAdapter reader in readers)
            {
                object[] events = [.. reader.FromJournal(evt, manifest).Events];
                bool isUnchanged = events is [var same] && same == evt;
                isPassedOn |= isUnchanged;
                converted.AddRange(isUnchanged ? [] : events);
            }

            if (converted is not [] || !isPassedOn)
            {
                return EventSequence.Create(converted);
            }
        }

        return EventSequence.Single(evt);
    }

    // An adapter with several of these bindings runs for the most specific one.
    private static IReadEventAdapter[][] ReadersOf(AdapterBinding[] bindings)
    {
        HashSet<IReadEventAdapter> seen = [];
        return
        [
            .. bindings
                .Select(binding => binding.Adapters.OfType<IReadEventAdapter>().Where(seen.Add).ToArray())
                .Where(readers => readers is not []),
        ];
    }
}
