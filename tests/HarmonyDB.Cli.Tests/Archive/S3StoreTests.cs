using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using HarmonyDB.Archive;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Cli.Tests;

public sealed class S3StoreTests : ObjectStoreContract
{
    protected override string Origin => Endpoint;

    private static string Endpoint => Server("HARMONY_TEST_S3");

    [SkippableFact]
    public async Task WrongCredentials_FailEveryRequest()
    {
        await CreateBucketAsync();
        await AssertAllFailAsync(new S3ArchiveStore(new TestClient("hush"), Bucket), "403");
    }

    [SkippableTheory]
    [InlineData(409, "ConditionalRequestConflict", "", true, "Try again")]
    [InlineData(400, "RequestTimeout", "", true, "Try again")]
    [InlineData(409, "ObjectLockedByBucketPolicy", "", false, "retention")]
    [InlineData(400, "KMS.DisabledException", "", false, "KMS key is enabled")]
    [InlineData(403, "AccessDenied", "not authorized to perform: kms:Decrypt", false, "kms:GenerateDataKey")]
    public async Task ErrorCode_RefinesTheStatus(int status, string code, string text, bool isTransient, string remedy)
    {
        using var mock = new MockStore(_ => MockStore.Error(status, code, text));
        await AssertAllFailAsync(OpenAt(mock.Endpoint), remedy, isTransient);
    }

    [SkippableFact]
    public async Task DirectoryBucket_GetsNoMd5_AndNoSession()
    {
        string response = MockStore.Error(403, "AccessDenied");
        using var mock = new MockStore(_ => response);
        var store = new S3ArchiveStore(
            new Uri(UrlOf("shop").Replace(Origin, mock.Endpoint).Replace(Bucket, "shop--use1-az4--x-s3")));
        await AssertAllFailAsync(store, "s3express:CreateSession");

        response = MockStore.Response(200);
        Assert.True(await store.CreateAsync("a", new byte[1], default));
        string upload = mock.Requests.Last();
        Assert.DoesNotContain("Content-MD5", upload, StringComparison.OrdinalIgnoreCase);
        Assert.Contains("/s3express/aws4_request", upload);
        Assert.DoesNotContain("?session", string.Concat(mock.Requests));
        Assert.Contains("x-amz-checksum-sha256: bjQLnP+zepicpUTmu3gKLHiQHT+zNzh2hRGjBhevoB0=", upload);
    }

    [SkippableFact]
    public async Task ContainerCredentials_AreTransientWhenDown_AndNotWhenRefused()
    {
        await Task.WhenAll(CheckAsync(503, isTransient: true), CheckAsync(403, isTransient: false));

        async Task CheckAsync(int status, bool isTransient)
        {
            AmazonS3Config config = ConfigOf(Endpoint);
            config.MaxErrorRetry = 0;
            using var mock = new MockStore(_ => MockStore.Response(status));
            Environment.SetEnvironmentVariable("AWS_CONTAINER_CREDENTIALS_FULL_URI", mock.Endpoint);
            var store = new S3ArchiveStore(new AmazonS3Client(new GenericContainerCredentials(), config), Bucket);
            Environment.SetEnvironmentVariable("AWS_CONTAINER_CREDENTIALS_FULL_URI", null);
            await AssertFailsAsync(NamesAsync(store, ""), "credential service", isTransient);
        }
    }

    [SkippableTheory]
    [InlineData(null)]
    [InlineData(true)]
    public async Task Listing_WithoutEndOrContinuation_Fails(bool? isTruncated)
    {
        var store = new S3ArchiveStore(new TestClient { Page = new() { IsTruncated = isTruncated } }, Bucket);
        await Assert.ThrowsAsync<ArchiveStoreException>(() => NamesAsync(store, ""));
    }

    [SkippableFact]
    public Task Program_ServesAndArchives() => AssertProgramArchivesAsync(_ => []);

    // The SDK reads the token service's response with blocking calls, on a client that the store cannot configure.
    [SkippableFact]
    public async Task Program_WhoseWebIdentityArrivesInPieces_ReachesTheStore()
    {
        using var tokenService = new MockStore(_ => MockStore.Response(200, $"""
            <AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>
              <AccessKeyId>a</AccessKeyId><SecretAccessKey>b</SecretAccessKey><SessionToken>c</SessionToken>
              <Expiration>{DateTime.UtcNow.AddHours(1):s}Z</Expiration>
            </Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>
            """));
        using var relay = new MockStore(new Uri(tokenService.Endpoint), pauseMilliseconds: 500);
        await File.WriteAllTextAsync(Node.PathOf("token"), "token");
        using var store = new MockStore(_ => MockStore.Error(403, "AccessDenied"));
        var environment = new Dictionary<string, string?>
        {
            ["AWS_ACCESS_KEY_ID"] = null,
            ["AWS_SECRET_ACCESS_KEY"] = null,
            ["AWS_ENDPOINT_URL_STS"] = relay.Endpoint,
            ["AWS_ROLE_ARN"] = "arn:aws:iam::123456789012:role/test",
            ["AWS_WEB_IDENTITY_TOKEN_FILE"] = Node.PathOf("token"),
            ["DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS"] = "1",
        };
        await RunProgramAsync(
            store.Endpoint, environment, () => Poll.UntilAsync("it reaches the store", () => !store.Requests.IsEmpty));
        Assert.Contains("Credential=a/", store.Requests.First());
    }

    protected override Task CreateBucketAsync() => new TestClient().PutBucketAsync(Bucket);

    protected override string UrlOf(string prefix) => $"s3://{Bucket}/{prefix}?endpoint={Endpoint}&region=us-east-1";

    protected override IArchiveStore OpenWithSmallPages(string prefix) =>
        new S3ArchiveStore(new TestClient(), Bucket, prefix);

    protected override IArchiveStore OpenAt(string origin) =>
        new S3ArchiveStore(new Uri(UrlOf("shop").Replace(Origin, origin)));

    private static AmazonS3Config ConfigOf(string endpoint) =>
        new() { ServiceURL = endpoint, AuthenticationRegion = "us-east-1", ForcePathStyle = true };

    private sealed class TestClient(string user = "admin") : AmazonS3Client(user, "test-secret", ConfigOf(Endpoint))
    {
        public ListObjectsV2Response? Page { get; init; }

        public override async Task<ListObjectsV2Response> ListObjectsV2Async(
            ListObjectsV2Request request, CancellationToken token)
        {
            request.MaxKeys = 2;
            return Page ?? await base.ListObjectsV2Async(request, token);
        }
    }
}
