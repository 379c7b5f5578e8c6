using Akka.Persistence.Journal;

namespace HarmonyDB.Persistence;

/// <summary>The adapters that are bound to a type, in the order of their registration.</summary>
internal sealed record AdapterBinding(Type Type, object[] Adapters);

/// <summary>All adapters that apply to one type of event. None gets another type that another has made.</summary>
/// <param name="bindings">Their bindings, the most specific first.</param>
internal sealed class CombinedAdapter(AdapterBinding[] bindings) : IEventAdapter
{
    private readonly IWriteEventAdapter[] _writers =
        [.. bindings.SelectMany(binding => binding.Adapters).Distinct().OfType<IWriteEventAdapter>()];

    private readonly IReadEventAdapter[][] _readers = ReadersOf(bindings);

    /// <summary>The manifest of the adapter that converts the event, or else the first one that is not empty.</summary>
    public string Manifest(object evt)
    {
        string? first = _writers.Select(writer => writer.Manifest(evt)).FirstOrDefault(text => text is [_, ..]);
        return first is null || _writers is [_]
            ? first ?? ""
            : _writers.FirstOrDefault(writer => PayloadOf(writer.ToJournal(evt)) != evt)?.Manifest(evt) ?? first;

        static object PayloadOf(object result) => result is Tagged tagged ? tagged.Payload : result;
    }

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
    /// Adapters say that an event is not theirs in two ways: they return it, or they return nothing. So the event is
    /// dropped only if no adapter so far has returned anything. One that returns another instance of the event's type
    /// has amended it, and the next adapter gets that.
    /// </remarks>
    public IEventSequence FromJournal(object evt, string manifest)
    {
        bool isPassedOn = false;
        foreach (IReadEventAdapter[] readers in _readers)
        {
            List<object> converted = [];
            foreach (IReadEventAdapter reader in readers)
            {
                object[] events = [.. reader.FromJournal(evt, manifest).Events];
                int kept = converted.FindIndex(each => each == evt);
                if (events is [var amended] && amended.GetType() == evt.GetType())
                {
                    (evt, isPassedOn) = (amended, true);
                    if (kept >= 0)
                    {
                        converted[kept] = amended;
                    }
                }
                else
                {
                    converted.AddRange(events.Where(each => kept < 0 || each != evt));
                }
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
