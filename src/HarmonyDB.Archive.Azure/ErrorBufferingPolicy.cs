using Azure.Core;
using Azure.Core.Pipeline;

namespace HarmonyDB.Archive;

/// <summary>
/// Receives the error of a download completely before the SDK sees it. The SDK would use blocking reads that cannot be
/// cancelled, so a stalled response would keep a thread and a connection.
/// </summary>
internal sealed class ErrorBufferingPolicy : HttpPipelinePolicy
{
    public override void Process(HttpMessage message, ReadOnlyMemory<HttpPipelinePolicy> pipeline) =>
        ProcessNext(message, pipeline);

    public override async ValueTask ProcessAsync(HttpMessage message, ReadOnlyMemory<HttpPipelinePolicy> pipeline)
    {
        await ProcessNextAsync(message, pipeline).ConfigureAwait(false);

        // The SDK's policy for bodies reads this next, so this policy must stand between that one and the transport.
        message.BufferResponse |= message.Response.Status >= 300;
    }
}
