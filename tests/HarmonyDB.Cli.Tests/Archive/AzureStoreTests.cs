using Azure.Core;
using Azure.Core.Pipeline;
using Azure.Storage;
using Azure.Storage.Blobs;
using HarmonyDB.Archive;
using Xunit;

namespace HarmonyDB.Cli.Tests;

public sealed class AzureStoreTests : ArchiveStoreContract
{
    private static string Endpoint => Server("HARMONY_TEST_AZURE");

    [SkippableFact]
    public async Task WrongCredentials_FailEveryRequest()
    {
        await CreateBucketAsync();
        await AssertAllFailAsync(new AzureArchiveStore(Connect("hush")), "403");
    }

    protected override Task CreateBucketAsync() => Connect().CreateAsync();

    protected override string UrlOf(string prefix) => $"azblob://{Bucket}/{prefix}?endpoint={Endpoint}";

    protected override IArchiveStore OpenWithSmallPages(string prefix) => new AzureArchiveStore(Connect(), prefix);

    private BlobContainerClient Connect(string key = "dGVzdA==")
    {
        var options = new BlobClientOptions();
        options.AddPolicy(new SmallPages(), HttpPipelinePosition.PerCall);
        return new(new Uri($"{Endpoint}/{Bucket}"), new StorageSharedKeyCredential("test", key), options);
    }

    private sealed class SmallPages : HttpPipelineSynchronousPolicy
    {
        public override void OnSendingRequest(HttpMessage message)
        {
            if (message.Request.Uri.Query.Contains("comp=list", StringComparison.Ordinal))
            {
                message.Request.Uri.AppendQuery("maxresults", "2");
            }
        }
    }
}
