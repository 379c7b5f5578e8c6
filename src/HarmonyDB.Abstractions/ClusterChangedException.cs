namespace HarmonyDB.Client;

/// <summary>
/// A query or a scan began on one cluster, and another has responded: the database was restored or recovered. What the
/// caller has read so far may be lost there. <see cref="IEventStreams.FindLossAsync"/> says whether a position is.
/// </summary>
/// <param name="message">The text.</param>
/// <param name="innerException">The cause, if there is one.</param>
public sealed class ClusterChangedException(string message, Exception? innerException = null)
    : HarmonyException(message, innerException)
{
    /// <summary>Checks that a response comes from the same cluster as those before it.</summary>
    /// <param name="first">The cluster of the earlier responses; 0 if none has named it.</param>
    /// <param name="current">The cluster of this response; 0 if it does not name it.</param>
    /// <returns>The value of <paramref name="first"/> for the next response.</returns>
    internal static ulong Check(ulong first, ulong current) => first == 0 || current == 0 || first == current
        ? Math.Max(first, current)
        : throw new ClusterChangedException(
            $"The read began on cluster {first:x16}, and cluster {current:x16} has responded: the database was "
            + "restored or recovered, and may lack what was read so far. Start the read again.");
}
