using System.Collections.Concurrent;
using HarmonyDB.Archive;

namespace HarmonyDB.Tests.Archive;

/// <summary>A bucket in memory, with a clock and faults that the test controls.</summary>
internal sealed class MemoryBucket
{
    public MemoryBucket() => All[Url.Host] = this;

    public static ConcurrentDictionary<string, MemoryBucket> All { get; } = new();

    public Uri Url { get; } = new($"memory://b{Guid.NewGuid():n}");

    public ConcurrentDictionary<string, (byte[] Content, DateTimeOffset CreatedAt)> Objects { get; init; } = new();

    public TimeSpan ClockAhead { get; set; }

    /// <summary>Says, by the path of the client's URL, whether a request is denied.</summary>
    public Func<string, bool> Denies { get; set; } = _ => false;

    /// <summary>Says whether the response to a create or a delete is lost.</summary>
    public Func<bool> LosesResponse { get; set; } = () => false;

    /// <summary>Runs before a "create", "read" or "delete" of a name, and may delay or fail it.</summary>
    public Func<string, string, Task> Before { get; set; } = (_, _) => Task.CompletedTask;

    public bool Overwrites { get; set; }

    public string[] Names(string prefix = "") =>
        [.. Objects.Keys.Where(n => n.StartsWith(prefix, StringComparison.Ordinal)).Order(StringComparer.Ordinal)];

    public MemoryBucket Copy() => new() { Objects = new(Objects.ToArray()), ClockAhead = ClockAhead };

    /// <summary>Makes all objects older, without moving the clock.</summary>
    public void Age(TimeSpan by)
    {
        foreach ((string name, (byte[] Content, DateTimeOffset CreatedAt) stored) in Objects.ToArray())
        {
            Objects.TryUpdate(name, stored with { CreatedAt = stored.CreatedAt - by }, stored);
        }
    }

    public void Truncate(string name) => Objects[name] = Objects[name] with { Content = Objects[name].Content[..^9] };

    /// <summary>Lets uploads of bases hang, as those of a large database take long.</summary>
    /// <returns>Lets them continue.</returns>
    public Action HoldParts()
    {
        var released = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Before = (action, name) =>
            action == "create" && name.Split('/') is [_, "part", _] ? released.Task : Task.CompletedTask;
        return () => released.TrySetResult();
    }
}

/// <summary>A client of a <see cref="MemoryBucket"/>.</summary>
internal sealed class MemoryArchiveStore(Uri url) : IArchiveStore
{
    private readonly MemoryBucket _bucket = MemoryBucket.All[url.Host];

    private ConcurrentDictionary<string, (byte[] Content, DateTimeOffset CreatedAt)> Objects =>
        _bucket.Denies(url.AbsolutePath[1..]) ? throw new IOException("403 Forbidden") : _bucket.Objects;

    public async Task<bool> CreateAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellationToken)
    {
        await _bucket.Before("create", name).WaitAsync(cancellationToken);
        return Respond(Objects.TryAdd(name, (content.ToArray(), TimeProvider.System.GetUtcNow() + _bucket.ClockAhead))
            || _bucket.Overwrites);
    }

    public async Task<byte[]?> ReadAsync(string name, CancellationToken cancellationToken)
    {
        await _bucket.Before("read", name).WaitAsync(cancellationToken);
        return Objects.GetValueOrDefault(name).Content?.ToArray();
    }

    public IAsyncEnumerable<ArchiveObject> ListAsync(string prefix, CancellationToken cancellationToken) => Objects
        .ToArray()
        .Where(stored => stored.Key.StartsWith(prefix, StringComparison.Ordinal))
        .Select(stored => new ArchiveObject(stored.Key, stored.Value.Content.Length, stored.Value.CreatedAt))
        .ToAsyncEnumerable();

    public async Task DeleteAsync(string name, CancellationToken cancellationToken)
    {
        await _bucket.Before("delete", name).WaitAsync(cancellationToken);
        Respond(Objects.TryRemove(name, out _));
    }

    private bool Respond(bool result) =>
        _bucket.LosesResponse() ? throw new IOException("The connection was reset.") : result;
}
