using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>
/// Feeds a journal's events to a handler, on one node of the cluster at a time, and remembers how far it got. Derive
/// from <see cref="ReadModelProjection"/> or <see cref="ExternalProjection"/>.
/// </summary>
/// <remarks>
/// Each node has one instance for as long as it runs, or one for each attempt if it takes scoped services. Its
/// properties must not change.
/// </remarks>
public abstract class Projection
{
    private const int MaxTags = 64;
    private const int MaxBatchEvents = 1000;

    private protected Projection(string name, int version) => Keys = new ProjectionKeys(name, version);

    /// <summary>The name: 1 to 128 ASCII letters, digits, <c>-</c>, <c>_</c> and <c>.</c>.</summary>
    public string Name => Keys.Name;

    /// <summary>The version, from 1. Each has its own checkpoint and data, so a new one is a rebuild.</summary>
    public int Version => Keys.Version;

    /// <summary>The tag of its events; null for all events. It is fixed for a version.</summary>
    public string? Tag
    {
        get;
        init => field = value is null ? null : ValidTag(value, nameof(Tag));
    }

    /// <summary>
    /// Up to 64 tags besides <see cref="Tag"/>. It gets each event that has any of them once, in the journal's order.
    /// They are fixed for a version.
    /// </summary>
    public IReadOnlyList<string> Tags
    {
        get;
        init
        {
            ArgumentNullException.ThrowIfNull(value, nameof(Tags));
            ArgumentOutOfRangeException.ThrowIfGreaterThan(value.Count, MaxTags, nameof(Tags));
            field = [.. value.Select(tag => ValidTag(tag, nameof(Tags)))];
        }
    } = [];

    /// <summary>Whether it also gets the events that Cluster Sharding persists for itself.</summary>
    public bool IncludesInternalEvents { get; init; }

    /// <summary>The most stored events in one batch, from 1 to the default of 1,000.</summary>
    public int MaxBatchSize
    {
        get;
        init
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value, 1, nameof(MaxBatchSize));
            ArgumentOutOfRangeException.ThrowIfGreaterThan(value, MaxBatchEvents, nameof(MaxBatchSize));
            field = value;
        }
    } = MaxBatchEvents;

    /// <summary>The path of its journal's section; null for the default journal. It is fixed for a version.</summary>
    public string? JournalPluginId { get; init; }

    /// <summary>Whether it skips the events that exist when the first node with this version starts.</summary>
    /// <remarks>Once a projection has used its outbox, a version starts after the last event that did.</remarks>
    public bool StartsAtEnd { get; init; }

    /// <summary>
    /// After so many failed attempts an event is recorded as parked, and skipped. Null retries forever.
    /// </summary>
    public int? ParkAfterAttempts
    {
        get;
        init
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value ?? 1, 1, nameof(ParkAfterAttempts));
            field = value;
        }
    }

    /// <summary>
    /// How long one call of the handler may take; a minute by default, and at most a day. Its token is then cancelled,
    /// and it has failed. If it has not returned after the same time again, the node gives the projection up.
    /// </summary>
    public TimeSpan HandlerTimeout
    {
        get;
        init
        {
            ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(value, TimeSpan.Zero, nameof(HandlerTimeout));
            ArgumentOutOfRangeException.ThrowIfGreaterThan(value, TimeSpan.FromDays(1), nameof(HandlerTimeout));
            field = value;
        }
    } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Whether it stays healthy when events were deleted before this version began. Its status reports them anyway.
    /// </summary>
    public bool AllowsMissedEvents { get; init; }

    internal ProjectionKeys Keys { get; }

    /// <summary>What is fixed for this version.</summary>
    internal abstract ProjectionDefinition Define(string journal);

    /// <summary>Creates the sink for one term of ownership.</summary>
    internal abstract IProjectionSink CreateSink(ProjectionTerm term);

    /// <summary>Whether an event has had its last attempt.</summary>
    internal bool Parks(ProjectionFailure failure) => failure.Position > 0 && failure.Attempts >= ParkAfterAttempts;

    // The other kind keeps release 0.3.0, which knows one tag, from taking several for none.
    private protected ProjectionDefinition Define(string kind, string journal, string? indexes)
    {
        string[] tags = [.. Tags.Append(Tag).OfType<string>().Distinct().Order(StringComparer.Ordinal)];
        return tags.Length > 1
            ? new ProjectionDefinition($"{kind}+tags", journal, null, indexes) { Tags = tags }
            : new ProjectionDefinition(kind, journal, tags.FirstOrDefault(), indexes);
    }

    private static string ValidTag(string? tag, string property) =>
        tag is not null && System.Text.Encoding.UTF8.GetByteCount(tag) is > 0 and <= 1024
            ? tag
            : throw new ArgumentException("A tag has 1 to 1,024 bytes of UTF-8. Set none for all events.", property);
}
