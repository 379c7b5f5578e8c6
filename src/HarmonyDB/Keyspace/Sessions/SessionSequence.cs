using HarmonyDB.Messages;

namespace HarmonyDB.Keyspace;

/// <summary>Which request of which session a command is: a <see cref="SessionRequest"/> that is no object.</summary>
/// <param name="Id">The session.</param>
/// <param name="Sequence">The request, from 1.</param>
/// <param name="AnsweredThrough">Up to this request the session has all its answers.</param>
internal readonly record struct SessionSequence(ulong Id, ulong Sequence, ulong AnsweredThrough)
{
    /// <summary>Whether a session can have such a request.</summary>
    public bool IsPossible => Id != 0 && AnsweredThrough < Sequence;

    /// <summary>The same as a command has.</summary>
    public static SessionSequence Of(SessionRequest request) => new(request.Id, request.Sequence, request.AnsweredThrough);
}
