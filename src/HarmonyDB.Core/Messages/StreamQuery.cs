namespace HarmonyDB.Messages;

internal sealed partial class StreamQuery
{
    /// <summary>How recent a member's own store must be. It is neither sent nor copied.</summary>
    public Client.ReadConsistency Consistency { get; set; } = Client.ReadConsistency.Linearizable;

    /// <inheritdoc cref="Client.EventQuery.FollowsReadOfKeys"/>
    /// <remarks>It is neither sent nor copied.</remarks>
    public bool FollowsReadOfKeys { get; set; }

    /// <summary>The query for what follows on a page. Any member can serve it.</summary>
    public StreamQuery Continue(StreamPage page)
    {
        var next = new StreamQuery(this) { After = page.After, Through = page.Through, Limit = page.Limit };
        next.ClearLast();
        next.WithGuard = false;
        next.AsOf ??= page.Point;

        // The page may be newer than this index, so a member that takes the query over needs a barrier.
        next.SeenIndex = 0;
        return next;
    }
}

internal sealed partial class StreamPage
{
    /// <summary>Whether the query has ended.</summary>
    public bool IsLast => After >= Through || Limit <= 0;
}
