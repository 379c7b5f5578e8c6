using System.Net.Http.Headers;

namespace HarmonyDB.RemoteAccess;

/// <summary>Reports each part of a response that is read. On a slow link, a whole message can take seconds.</summary>
/// <param name="inner">Sends the requests.</param>
/// <param name="arrived">Called on the reading thread.</param>
internal sealed class ArrivalObserver(HttpMessageHandler inner, Action arrived) : DelegatingHandler(inner)
{
    /// <inheritdoc/>
    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        HttpResponseMessage response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        HttpContentHeaders headers = response.Content.Headers;
        Stream body = await response.Content.ReadAsStreamAsync(cancellationToken).ConfigureAwait(false);
        response.Content = new Content(new ObservedStream(body, arrived));
        response.Content.Headers.ContentType = headers.ContentType;
        return response;
    }

    private sealed class Content(Stream body) : StreamContent(body)
    {
        private readonly Stream _body = body;

        // The base class would wrap the stream once more.
        protected override Task<Stream> CreateContentReadStreamAsync() => Task.FromResult(_body);
    }

    private sealed class ObservedStream(Stream inner, Action arrived) : Stream
    {
        public override bool CanRead => true;

        public override bool CanSeek => false;

        public override bool CanWrite => false;

        public override long Length => throw ReadsOnly();

        public override long Position
        {
            get => throw ReadsOnly();
            set => throw ReadsOnly();
        }

        // The client reads again as soon as a read has returned data, so the start of a read shows an arrival.
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            arrived();
            return inner.ReadAsync(buffer, cancellationToken);
        }

        public override int Read(byte[] buffer, int offset, int count) => inner.Read(buffer, offset, count);

        public override long Seek(long offset, SeekOrigin origin) => throw ReadsOnly();

        public override void SetLength(long value) => throw ReadsOnly();

        public override void Write(byte[] buffer, int offset, int count) => throw ReadsOnly();

        public override void Flush()
        {
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing)
            {
                inner.Dispose();
            }

            base.Dispose(disposing);
        }

        private static NotSupportedException ReadsOnly() => new("A response can only be read, from its start.");
    }
}
