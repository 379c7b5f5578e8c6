using System.Net;
using Amazon.S3;
using Amazon.S3.Model;
using HarmonyDB.Archive;
using Xunit;

namespace HarmonyDB.Cli.Tests;

public sealed class S3StoreTests : ArchiveStoreContract
{
    private static string Endpoint => Server("HARMONY_TEST_S3");

    [SkippableFact]
    public async Task WrongCredentials_FailEveryRequest()
    {
        await CreateBucketAsync();
        await AssertAllFailAsync(new S3ArchiveStore(new TestClient("hush"), Bucket), "403");
    }

    [SkippableFact]
    public async Task Conflict_IsRetried_AndNeverMeansThatTheNameExists()
    {
        await CreateBucketAsync();
        var store = new S3ArchiveStore(new TestClient { Conflicts = 7 }, Bucket);
        IOException error = await Assert.ThrowsAsync<IOException>(() => store.CreateAsync("a", new byte[1], default));
        Assert.DoesNotContain("hush", error.ToString());
        Assert.True(await store.CreateAsync("a", new byte[1], default));
    }

    [SkippableTheory]
    [InlineData(null)]
    [InlineData(true)]
    public async Task Listing_WithoutEndOrContinuation_Fails(bool? isTruncated)
    {
        var store = new S3ArchiveStore(new TestClient { Page = new() { IsTruncated = isTruncated } }, Bucket);
        await Assert.ThrowsAsync<IOException>(() => NamesAsync(store, ""));
    }

    protected override Task CreateBucketAsync() => new TestClient().PutBucketAsync(Bucket);

    protected override string UrlOf(string prefix) => $"s3://{Bucket}/{prefix}?endpoint={Endpoint}&region=us-east-1";

    protected override IArchiveStore OpenWithSmallPages(string prefix) =>
        new S3ArchiveStore(new TestClient(), Bucket, prefix);

    private static AmazonS3Config ConfigOf(string endpoint) =>
        new() { ServiceURL = endpoint, AuthenticationRegion = "us-east-1", ForcePathStyle = true };

    private sealed class TestClient(string user = "admin") : AmazonS3Client(user, "test-secret", ConfigOf(Endpoint))
    {
        public int Conflicts { get; set; }

        public ListObjectsV2Response? Page { get; init; }

        public override Task<PutObjectResponse> PutObjectAsync(PutObjectRequest request, CancellationToken token) =>
            Conflicts-- > 0
                ? throw new AmazonS3Exception("hush") { StatusCode = HttpStatusCode.Conflict }
                : base.PutObjectAsync(request, token);

        public override async Task<ListObjectsV2Response> ListObjectsV2Async(
            ListObjectsV2Request request, CancellationToken token)
        {
            request.MaxKeys = 2;
            return Page ?? await base.ListObjectsV2Async(request, token);
        }
    }
}
