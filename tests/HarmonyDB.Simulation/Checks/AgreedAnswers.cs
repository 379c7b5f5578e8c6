using Google.Protobuf;
using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Simulation;

/// <summary>
/// What every command of the agreed history must have returned: the keyspace's rules, once more and as simply as they
/// can be said. A request of a session is executed at its first occurrence, and never again (R54).
/// </summary>
internal sealed class AgreedAnswers
{
    private const int PositionsMaximum = 1024;
    private const int RegistrationBits = 16;

    private readonly IReadOnlyList<Entry> _entries;
    private readonly Dictionary<long, AgreedAnswer> _answers = [];
    private readonly Dictionary<(ulong Session, ulong Sequence), AgreedAnswer> _requests = [];
    private readonly Dictionary<ulong, ulong> _answeredThrough = [];
    private readonly Dictionary<ByteString, long> _state = [];
    private long _revision = 1;

    /// <summary>Executes what the cluster agreed on.</summary>
    /// <param name="entries">All of it.</param>
    public AgreedAnswers(IReadOnlyList<Entry> entries)
    {
        _entries = entries;
        foreach (Entry entry in entries)
        {
            if (entry.Kind == EntryKind.Command)
            {
                Apply(entry);
            }
        }
    }

    /// <summary>
    /// Finds the response to an operation; for a read only its place, which comes after all that was applied.
    /// </summary>
    /// <returns>Whether the operation is in the agreed history.</returns>
    public bool TryFind(ClientOperation operation, out AgreedAnswer answer)
    {
        if (!operation.Writes)
        {
            answer = new AgreedAnswer(Place(operation.Index, PositionsMaximum - 1), 0, 0);
            return true;
        }

        if (operation.Session is { } session)
        {
            return _requests.TryGetValue((session.Id, operation.Sequence), out answer);
        }

        answer = default;
        return IsCommitted(operation) && _answers.TryGetValue(Place(operation.Index, operation.Position), out answer);
    }

    private static long Place(LogIndex index, int position) => ((long)index.Value * PositionsMaximum) + position;

    private bool IsCommitted(ClientOperation operation) =>
        operation.Index > LogIndex.Zero && operation.Index.Value <= (ulong)_entries.Count
        && _entries[(int)operation.Index.Value - 1].Term == operation.Term;

    private void Apply(Entry entry)
    {
        int position = 0;
        uint registered = 0;
        foreach (Command command in CommandBatch.Parser.ParseFrom(entry.Payload.Span).Commands)
        {
            if (command.Compact is not null || command.Stream is not null)
            {
                // Last in its batch, and no client's: it changes neither a key nor the revision.
                continue;
            }

            long place = Place(entry.Index, position++);
            if (command.SessionRegister is not null)
            {
                _answers.Add(
                    place,
                    new AgreedAnswer(place, _revision, ((long)entry.Index.Value << RegistrationBits) + registered++));
            }
            else if (command.Session is { } request)
            {
                if (IsNew(request))
                {
                    _requests.Add((request.Id, request.Sequence), Change(command, place));
                }
            }
            else
            {
                _answers.Add(place, Change(command, place));
            }
        }
    }

    private bool IsNew(SessionRequest request)
    {
        ulong answeredThrough = Math.Max(_answeredThrough.GetValueOrDefault(request.Id), request.AnsweredThrough);
        _answeredThrough[request.Id] = answeredThrough;
        return request.Sequence > answeredThrough && !_requests.ContainsKey((request.Id, request.Sequence));
    }

    private AgreedAnswer Change(Command command, long place)
    {
        ByteString key = command.Put?.Key ?? command.DeleteRange.Key;
        long saw = _state.GetValueOrDefault(key);
        if (command.Put is { } put)
        {
            _state[key] = RequestRouter.WriterOf(put.Value.Span);
            _revision++;
        }
        else if (_state.Remove(key))
        {
            _revision++;
        }

        return new AgreedAnswer(place, _revision, saw);
    }
}

/// <summary>The result of a command in the agreed history.</summary>
/// <param name="Place">Where it is executed; ascending with the history.</param>
/// <param name="Revision">The revision after it.</param>
/// <param name="Saw">
/// What was there before: the id of the operation that wrote it, 0 for no key. For a registration the id of the
/// session.
/// </param>
internal readonly record struct AgreedAnswer(long Place, long Revision, long Saw);
