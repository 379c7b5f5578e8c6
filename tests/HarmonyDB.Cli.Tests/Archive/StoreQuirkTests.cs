using Amazon.Runtime;
using Amazon.S3;
using Azure.Storage.Blobs;
using HarmonyDB.Archive;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>What S3 and Azure document, and their emulators never do.</summary>
public sealed class StoreQuirkTests
{
    private const string Time = "Mon, 01 Mar 2027 10:00:00 GMT";

    [Fact]
    public async Task S3_PagesOfOnlyDeleteMarkers_CountAsProgress()
    {
        int requests = 0;
        using var mock = new MockStore(_ => MockStore.Response(200, ++requests < 3
            ? "<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken>"
                + "</ListBucketResult>"
            : "<ListBucketResult><IsTruncated>false</IsTruncated><Contents><Key>a</Key><Size>1</Size>"
                + "<LastModified>2027-03-01T10:00:00Z</LastModified></Contents></ListBucketResult>"));
        using var client = new AmazonS3Client(
            new BasicAWSCredentials("a", "b"),
            new AmazonS3Config { ServiceURL = mock.Endpoint, ForcePathStyle = true });

        await AssertThreePagesAsync(new S3ArchiveStore(client, "test"));
    }

    [Fact]
    public async Task Azure_EmptyPages_CountAsProgress()
    {
        int requests = 0;
        using var mock = new MockStore(_ => MockStore.Response(200, ++requests < 3
            ? "<EnumerationResults><Blobs/><NextMarker>t</NextMarker></EnumerationResults>"
            : $"<EnumerationResults><Blobs><Blob><Name>a</Name><Properties><Last-Modified>{Time}</Last-Modified>"
                + "<Etag>e</Etag></Properties></Blob></Blobs><NextMarker/></EnumerationResults>"));

        await AssertThreePagesAsync(AzureAt(mock));
    }

    [Fact]
    public async Task Azure_BlobWithSnapshots_IsDeleted()
    {
        using var mock = new MockStore(request => request.Contains("x-ms-delete-snapshots: include")
            ? MockStore.Response(202)
            : MockStore.Error(409, "SnapshotsPresent"));

        Assert.Null(await Record.ExceptionAsync(() => AzureAt(mock).DeleteAsync("a", default)));
    }

    private static AzureArchiveStore AzureAt(MockStore mock) =>
        new(new BlobContainerClient(new Uri($"{mock.Endpoint}/test/shop")));

    private static async Task AssertThreePagesAsync(IArchiveStore store)
    {
        int pages = 0;
        List<ArchiveObject> found = await store.ListAsync("", () => pages++, default).ToListAsync();

        Assert.Equal((3, "a"), (pages, Assert.Single(found).Name));
    }
}
