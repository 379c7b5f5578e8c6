using Amazon.Runtime;

namespace HarmonyDB.Archive;

/// <summary>
/// Receives a listing or an error completely before the SDK sees it. The SDK parses XML with blocking reads that cannot
/// be cancelled, so each stalled response would keep a thread and a connection.
/// </summary>
internal sealed class BufferingClientFactory : HttpClientFactory
{
    // A page of 1,000 of the longest keys has less than 2 MB.
    private const int MaxBodyBytes = 64 << 20;

    public override HttpClient CreateHttpClient(IClientConfig clientConfig) =>
        new(new BufferingHandler()) { Timeout = Timeout.InfiniteTimeSpan };

    // The SDK follows redirects itself, because it must sign them.
    private sealed class BufferingHandler() : DelegatingHandler(new SocketsHttpHandler { AllowAutoRedirect = false })
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            HttpResponseMessage response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
            bool isDownload = request.Method == HttpMethod.Get && request.RequestUri!.Query.Length == 0;
            if (isDownload && response.IsSuccessStatusCode)
            {
                return response;
            }

            try
            {
                await response.Content.LoadIntoBufferAsync(MaxBodyBytes, cancellationToken).ConfigureAwait(false);
                return response;
            }
            catch
            {
                response.Dispose();
                throw;
            }
        }
    }
}
