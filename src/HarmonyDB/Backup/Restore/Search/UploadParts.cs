using HarmonyDB.Keyspace;

namespace HarmonyDB.DataFolder;

/// <summary>Puts the chunks of uploads together again, as far as they were found.</summary>
internal sealed class UploadParts
{
    private readonly Dictionary<(string Journal, long Upload), SortedDictionary<long, Chunk>> _uploads = [];

    public void Add(ReadOnlySpan<byte> journal, long upload, long index, Chunk chunk)
    {
        var key = (Convert.ToHexString(journal), upload);
        _uploads.TryAdd(key, []);
        _uploads[key][index] = chunk;
    }

    /// <summary>Removes an upload whose chunks have so many bytes, and returns it with its end; else nothing.</summary>
    public ReadOnlyMemory<byte> Take(ReadOnlySpan<byte> journal, long upload, long bytes, ReadOnlySpan<byte> end)
    {
        var key = (Convert.ToHexString(journal), upload);
        if (!_uploads.TryGetValue(key, out var chunks) || chunks.Values.Sum(chunk => (long)chunk.Length) != bytes)
        {
            return default;
        }

        _uploads.Remove(key);
        return Join(chunks, end);
    }

    /// <summary>The uploads that were not taken, each up to its first missing chunk.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Rest() => _uploads.Values.Select(chunks => Join(chunks, []));

    private static ReadOnlyMemory<byte> Join(SortedDictionary<long, Chunk> chunks, ReadOnlySpan<byte> end)
    {
        List<Chunk> leading = [];
        long bytes = 0;
        while (bytes < StreamLayout.MaxSnapshotBytes && chunks.TryGetValue(leading.Count, out Chunk chunk))
        {
            leading.Add(chunk);
            bytes += chunk.Length;
        }

        // A buffer that grew by doubling would take up to three times as much.
        using var content = new MemoryStream((int)Math.Min(bytes + end.Length, Array.MaxLength));
        leading.ForEach(chunk => content.Write(chunk.Read()));
        content.Write(end);
        return content.GetBuffer().AsMemory(0, (int)content.Length);
    }

    internal readonly record struct Chunk(int Length, Func<byte[]> Read);
}
