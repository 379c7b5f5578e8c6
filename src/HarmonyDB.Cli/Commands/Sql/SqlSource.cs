using HarmonyDB.Client;
using HarmonyDB.Collections;

namespace HarmonyDB.Cli.Commands.Sql;

/// <summary>Where the rows of <c>harmony sql</c> come from.</summary>
/// <param name="Keys">The keys, at the revision of its first read.</param>
/// <param name="Journal">The journal of the tables <c>events</c> and <c>snapshots</c>.</param>
/// <param name="Events">Selects its events. The bounds are positions, and a stream and a tag may both be set.</param>
/// <param name="Prefix">Selects the rows of the table <c>keys</c>.</param>
internal sealed record SqlSource(ICollectionReader Keys, IEventStreams Journal, EventQuery Events, byte[] Prefix)
{
    /// <summary>The journal's name; empty for the default one.</summary>
    public string JournalName { get; init; } = "";
}
