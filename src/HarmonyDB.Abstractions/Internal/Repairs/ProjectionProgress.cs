using System.Text.Json;

namespace HarmonyDB.Client;

/// <summary>What a projection's checkpoint says about the events that it has handled, and those that it will.</summary>
/// <remarks>
/// The state machine decides by it, so it is part of the format. It therefore reads the checkpoint's JSON itself, and
/// does not change with <see cref="ProjectionCheckpoint"/>.
/// </remarks>
internal sealed class ProjectionProgress
{
    private readonly HashSet<string> _tags = [];
    private readonly bool _isExternal;
    private readonly long _start;

    private ProjectionProgress(JsonElement checkpoint)
    {
        JsonElement definition = checkpoint.GetProperty("definition");
        Journal = definition.GetProperty("journal").GetString();
        _isExternal = $"{definition.GetProperty("kind").GetString()}"
            .StartsWith(ProjectionDefinition.External, StringComparison.Ordinal);
        _start = StoredJson.Number(checkpoint, "start");
        Position = StoredJson.Number(checkpoint, "position");
        IncludesInternalEvents = checkpoint.TryGetProperty("includes_internal_events", out JsonElement includes)
            && includes.ValueKind == JsonValueKind.True;
        _tags.UnionWith(StoredJson.Texts(definition, "tags"));
        if (definition.TryGetProperty("tag", out JsonElement tag) && tag.GetString() is { } only)
        {
            _tags.Add(only);
        }
    }

    /// <summary>The journal that it reads.</summary>
    public string? Journal { get; }

    /// <summary>The position through which it has handled its events.</summary>
    public long Position { get; }

    /// <summary>The tags of its events; none if it selects all.</summary>
    public IReadOnlySet<string> Tags => _tags;

    /// <summary>Whether it handles the events of <see cref="InternalStreams"/>.</summary>
    public bool IncludesInternalEvents { get; }

    /// <summary>Reads a checkpoint; null if its key was overwritten with another value.</summary>
    public static ProjectionProgress? Read(ReadOnlyMemory<byte> checkpoint) =>
        StoredJson.TryRead(checkpoint, json => new ProjectionProgress(json));

    /// <summary>Whether its owner may have read one of the events, and has yet to commit it.</summary>
    public bool IsBefore(IEnumerable<ChangedEvent> changed) => changed.Any(e => Selects(e) && e.Position > Position);

    /// <summary>The events whose old form it may have handled. An external handler acts before its commit.</summary>
    public List<ChangedEvent> Handled(IEnumerable<ChangedEvent> changed) =>
        [.. changed.Where(e => Selects(e) && (_isExternal || e.Position <= Position))];

    private bool Selects(ChangedEvent changed) =>
        changed.Position > _start && (_tags.Count == 0 || _tags.Overlaps(changed.Tags));
}
