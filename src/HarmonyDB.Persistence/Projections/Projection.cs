using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>
/// Feeds a journal's events to a handler, on one node of the cluster at a time, and remembers how far it got. Derive
/// from <see cref="ReadModelProjection"/> or <see cref="ExternalProjection"/>.
/// </summary>
/// <remarks>Each node has one instance for as long as it runs. Its properties must not change.</remarks>
public abstract class Projection
{
    private protected Projection(string name, int version) => Keys = new ProjectionKeys(name, version);

    /// <summary>The name: 1 to 128 ASCII letters, digits, <c>-</c>, <c>_</c> and <c>.</c>.</summary>
    public string Name => Keys.Name;

    /// <summary>The version, from 1. Each has its own checkpoint and data, so a new one is a rebuild.</summary>
    public int Version => Keys.Version;

    /// <summary>The tag of its events; null for all events. It is fixed for a version.</summary>
    public string? Tag
    {
        get;
        init => field = value is null || System.Text.Encoding.UTF8.GetByteCount(value) is > 0 and <= 1024
            ? value
            : throw new ArgumentException("A tag has 1 to 1,024 bytes of UTF-8. Use null for all events.", nameof(Tag));
    }

    /// <summary>The path of its journal's section; null for the default journal. It is fixed for a version.</summary>
    public string? JournalPluginId { get; init; }

    /// <summary>Whether it skips the events that exist when this version first runs.</summary>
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
    /// How long one call of the handler may take; a minute by default, and at most a day. Its token is then cancelled.
    /// If it has not returned after the same time again, the node gives the projection up to another one.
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
    /// Whether it stays healthy when events were deleted before it got them. Its status reports them in any case.
    /// </summary>
    public bool AllowsMissedEvents { get; init; }

    internal ProjectionKeys Keys { get; }

    /// <summary>What is fixed for this version.</summary>
    internal abstract ProjectionDefinition Define(string journal);

    /// <summary>Creates the sink for one term of ownership.</summary>
    internal abstract IProjectionSink CreateSink(ProjectionTerm term);
}
