using HarmonyDB.Messages;

namespace HarmonyDB.Keyspace;

/// <summary>A command's session and sequence: a <see cref="SessionRequest"/> as a value type.</summary>
/// <param name="Id">The session.</param>
/// <param name="Sequence">The request, from 1.</param>
/// <param name="AnsweredThrough">The session has received all results up to this request.</param>
internal readonly record struct SessionSequence(ulong Id, ulong Sequence, ulong AnsweredThrough)
{
    /// <summary>Whether a session can have such a request.</summary>
    public bool IsPossible => Id != 0 && AnsweredThrough < Sequence;

    /// <summary>Converts a command's session field.</summary>
    public static SessionSequence Of(SessionRequest request) =>
        new(request.Id, request.Sequence, request.AnsweredThrough);
}
