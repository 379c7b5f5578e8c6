using Azure.Core;
using Azure.Core.Pipeline;
using Azure.Storage;
using Azure.Storage.Blobs;
using HarmonyDB.Archive;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Cli.Tests;

public sealed class AzureStoreTests : ObjectStoreContract
{
    private const string AzureVariable = "AZURE_STORAGE_CONNECTION_STRING";

    protected override string Origin => new Uri(Endpoint).GetLeftPart(UriPartial.Authority);

    private static string Endpoint => Server("HARMONY_TEST_AZURE");

    [SkippableFact]
    public async Task WrongCredentials_FailEveryRequest()
    {
        await CreateBucketAsync();
        await AssertAllFailAsync(new AzureArchiveStore(Connect("hush")), "403");
    }

    [SkippableTheory]
    [InlineData(403, "UnauthorizedBlobOverwrite")]
    [InlineData(409, "BlobImmutableDueToPolicy")]
    [InlineData(409, "BlobImmutableDueToLegalHold")]
    public async Task RefusedOverwrite_MeansThatTheBlobExists(int status, string code)
    {
        using var mock = new MockStore(_ => MockStore.Error(status, code));
        IArchiveStore store = OpenAt(mock.Endpoint);
        Assert.False(await store.CreateAsync("a", new byte[1], default));
        await AssertFailsAsync(store.DeleteAsync("a", default), code, isTransient: false);
    }

    [Fact]
    public async Task ErrorBody_ThatStalls_IsCancelled_WithTheApplicationsClient()
    {
        using var mock = new MockStore(_ => Unfinished(403), stalls: true);
        using var deadline = new CancellationTokenSource();
        var store = new AzureArchiveStore(new BlobContainerClient(new Uri($"{mock.Endpoint}/test/shop")));
        Task read = store.ReadAsync("a", deadline.Token);
        await Poll.UntilAsync("the request has arrived", () => !mock.Requests.IsEmpty);
        deadline.CancelAfter(200);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => read.WaitAsync(RealCluster.Timeout));
    }

    [SkippableFact]
    public Task Program_ServesAndArchives() =>
        AssertProgramArchivesAsync(origin => new() { [AzureVariable] = Server(AzureVariable).Replace(Origin, origin) });

    protected override Task CreateBucketAsync() => Connect().CreateAsync();

    protected override string UrlOf(string prefix) => $"azblob://{Bucket}/{prefix}?endpoint={Endpoint}";

    protected override IArchiveStore OpenWithSmallPages(string prefix) => new AzureArchiveStore(Connect(), prefix);

    protected override IArchiveStore OpenAt(string origin)
    {
        string real = Server(AzureVariable);
        Environment.SetEnvironmentVariable(AzureVariable, real.Replace(Origin, origin));
        var store = new AzureArchiveStore(new Uri($"azblob://{Bucket}/shop"));
        Environment.SetEnvironmentVariable(AzureVariable, real);
        return store;
    }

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
