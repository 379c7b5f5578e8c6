using HarmonyDB.DataFolder;

namespace HarmonyDB.Archive;

/// <summary>Reads an asynchronous sequence of buffers as a stream. It blocks, so give it a thread of its own.</summary>
internal sealed class PartStream(IAsyncEnumerable<byte[]> parts) : ForwardOnlyStream
{
    private readonly IEnumerator<byte[]> _parts = parts.ToBlockingEnumerable().GetEnumerator();
    private ReadOnlyMemory<byte> _rest;

    public override bool CanRead => true;

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override int Read(Span<byte> buffer)
    {
        while (_rest.IsEmpty && _parts.MoveNext())
        {
            _rest = _parts.Current;
        }

        int count = Math.Min(buffer.Length, _rest.Length);
        _rest.Span[..count].CopyTo(buffer);
        _rest = _rest[count..];
        return count;
    }

    protected override void Dispose(bool disposing)
    {
        _parts.Dispose();
        base.Dispose(disposing);
    }
}
