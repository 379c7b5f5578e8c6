using System.Runtime.CompilerServices;
using Google.Protobuf;
using HarmonyDB.Messages;

namespace HarmonyDB.Archive;

/// <summary>Reads the bases, chunks and marks of one timeline.</summary>
internal sealed class TimelineReader(ArchiveObjects objects, TimelineRecord record)
{
    public ArchiveObjects Objects => objects;

    public TimelineRecord Record => record;

    public int Number => record.Number;

    /// <summary>The missing and unreadable objects that were passed over.</summary>
    public List<ArchiveException> Problems { get; } = [];

    /// <summary>The readable manifests, oldest first.</summary>
    public Task<List<(BaseObject Content, ArchiveObject Stored)>> BasesAsync(CancellationToken token) =>
        ReadAllAsync(ObjectNames.Bases(Number), BaseObject.Parser, token);

    /// <summary>The readable named marks.</summary>
    public Task<List<(MarkObject Content, ArchiveObject Stored)>> MarksAsync(CancellationToken token) =>
        ReadAllAsync(ObjectNames.Marks(Number), MarkObject.Parser, token);

    /// <summary>The readable objects under a prefix, sorted by name.</summary>
    public async Task<List<(T Content, ArchiveObject Stored)>> ReadAllAsync<T>(
        string prefix, MessageParser<T> parser, CancellationToken token)
        where T : class, IMessage<T> =>
        await ReadAllAsync(await objects.ListAsync(prefix, token).ConfigureAwait(false), parser, token)
            .ConfigureAwait(false);

    /// <summary>The readable objects of a listing.</summary>
    public async Task<List<(T Content, ArchiveObject Stored)>> ReadAllAsync<T>(
        List<ArchiveObject> listed, MessageParser<T> parser, CancellationToken token)
        where T : class, IMessage<T>
    {
        List<(T, ArchiveObject)> all = [];
        foreach (ArchiveObject stored in listed)
        {
            if (await TolerateAsync(objects.ReadAsync(stored.Name, parser, token)).ConfigureAwait(false) is { } content)
            {
                all.Add((content, stored));
            }
        }

        return all;
    }

    /// <summary>The chunks, in order.</summary>
    public async Task<List<ListedChunk>> ListChunksAsync(CancellationToken token)
    {
        List<ListedChunk> chunks = await objects.ListAsync(
            ObjectNames.Chunks(Number),
            all => all.Select(chunk => new ListedChunk(ObjectNames.NumberOf(chunk.Name), chunk.Bytes, chunk.CreatedAt)),
            token).ConfigureAwait(false);
        chunks.RemoveAll(chunk => chunk.Number == 0);
        chunks.Sort((a, b) => a.Number.CompareTo(b.Number));
        return chunks;
    }

    public async Task<ChunkObject> ReadChunkAsync(ulong number, CancellationToken token) =>
        (await ReadStoredAsync(number, token).ConfigureAwait(false)).Content;

    /// <summary>Reads a chunk; null if it is unreadable, which is added to <see cref="Problems"/>.</summary>
    public Task<ChunkObject?> TryReadChunkAsync(ulong number, CancellationToken token) =>
        TolerateAsync(ReadChunkAsync(number, token));

    /// <summary>Reads a chunk; null if it is missing or damaged. A wrong key is an error.</summary>
    public async Task<StoredChunk?> FindChunkAsync(ulong number, CancellationToken token)
    {
        try
        {
            return await ReadStoredAsync(number, token).ConfigureAwait(false);
        }
        catch (ArchiveException e) when (e.Failure == ArchiveFailure.Damaged)
        {
            return null;
        }
    }

    /// <summary>Reads consecutive chunks, and checks that each continues the one before.</summary>
    public async IAsyncEnumerable<ChunkObject> ReadChunksAsync(
        ulong first, ulong last, [EnumeratorCancellation] CancellationToken token)
    {
        ChunkObject? previous = null;
        IEnumerable<string> names = Enumerable.Sequence(first, last, 1UL).Select(n => ObjectNames.Chunk(Number, n));
        await foreach ((string name, byte[] content) in objects.ReadAheadAsync(names, token).ConfigureAwait(false))
        {
            yield return previous = Parse(name, content, previous);
        }
    }

    /// <summary>Reads the parts of a base.</summary>
    public IAsyncEnumerable<byte[]> ReadPartsAsync(BaseObject manifest, CancellationToken token) => objects
        .ReadAheadAsync(
            Enumerable.Sequence(1UL, manifest.Parts, 1UL).Select(n => ObjectNames.Part(Number, manifest, n)), token)
        .Select(part => part.Content);

    /// <summary>
    /// Finds the last chunk whose first point meets a condition, or else the first chunk. A damaged chunk is judged by
    /// the next readable one, so it does not hide the others.
    /// </summary>
    public async Task<ulong> SeekAsync(
        ulong first, ulong last, Func<RestorePoint, bool> isEarly, CancellationToken token)
    {
        return await Bisection.LastAsync(first, last, IsEarlyAsync).ConfigureAwait(false);

        async Task<bool> IsEarlyAsync(ulong number) =>
            await TryReadChunkAsync(number, token).ConfigureAwait(false) is { } chunk
                ? chunk.Points.Take(1).All(isEarly)
                : number < last && await IsEarlyAsync(number + 1).ConfigureAwait(false);
    }

    /// <summary>Awaits a read; null if the object is unreadable, which is added to <see cref="Problems"/>.</summary>
    public async Task<T?> TolerateAsync<T>(Task<T> read)
        where T : class
    {
        try
        {
            return await read.ConfigureAwait(false);
        }
        catch (ArchiveException e) when (e.Failure != ArchiveFailure.Unavailable && Problems.Count < 100)
        {
            Problems.Add(e);
            return null;
        }
    }

    private async Task<StoredChunk> ReadStoredAsync(ulong number, CancellationToken token)
    {
        string name = ObjectNames.Chunk(Number, number);
        (byte[] content, int bytes) = await objects.ReadWithSizeAsync(name, token).ConfigureAwait(false);
        return new StoredChunk(number, Parse(name, content, previous: null), bytes);
    }

    private ChunkObject Parse(string name, byte[] content, ChunkObject? previous)
    {
        ChunkObject chunk = ChunkObject.Parser.ParseFrom(content);
        return chunk.TimelineId == record.Id && (previous is null || previous.Id == chunk.PreviousId)
            ? chunk
            : throw ArchiveException.Damaged(name, "belongs to another history");
    }
}

/// <summary>A chunk with its number and its stored size.</summary>
internal sealed record StoredChunk(ulong Number, ChunkObject Content, int Bytes)
{
    /// <summary>The size of the log through it, which the next chunk records.</summary>
    public LogSize SizeThrough => new()
    {
        FromChunk = Content.SizeBefore?.FromChunk ?? Number,
        Bytes = (Content.SizeBefore?.Bytes ?? 0) + Bytes,
    };
}
