using System.Net;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Amazon;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;

namespace HarmonyDB.Archive;

/// <summary>An archive in an existing bucket of Amazon S3, or of a service with the same conditional writes.</summary>
/// <remarks>Thread-safe. A failed request throws an <see cref="IOException"/> that holds no credential.</remarks>
public sealed class S3ArchiveStore : IArchiveStore
{
    private const int MaxAttempts = 5;

    private readonly Lazy<IAmazonS3> _client;
    private readonly string _bucket;
    private readonly string _root;

    /// <summary>Uses the SDK's default credentials. It makes no request.</summary>
    /// <param name="url"><c>s3://BUCKET/PREFIX</c>. The query may have <c>region</c> and <c>endpoint</c>.</param>
    /// <exception cref="ArgumentException">The URL is malformed, or has a credential or an unknown option.</exception>
    public S3ArchiveStore(Uri url)
    {
        var parts = new StoreUrl(url, "s3", "endpoint", "region");
        (_bucket, _root) = (parts.Bucket, parts.Root);

        // The SDK may ask the instance metadata service for the region. A failure of that must not be cached.
        _client = new(() => Connect(parts), LazyThreadSafetyMode.PublicationOnly);
    }

    /// <summary>Uses the application's client. It makes no request.</summary>
    /// <param name="client">The client. The caller keeps ownership of it.</param>
    /// <param name="bucket">The bucket's name.</param>
    /// <param name="prefix">The archive's directory in the bucket; empty for the whole bucket.</param>
    /// <exception cref="ArgumentException">An argument is null, or the bucket's name is empty.</exception>
    public S3ArchiveStore(IAmazonS3 client, string bucket, string prefix = "")
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentException.ThrowIfNullOrWhiteSpace(bucket);
        (_client, _bucket, _root) = (new(client), bucket, StoreUrl.RootOf(prefix));
    }

    private string Place => $"The S3 bucket {_bucket}";

    /// <inheritdoc/>
    public Task<bool> CreateAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellationToken) =>
        RequestAsync(cancellationToken, async client =>
        {
            for (int attempt = 1; ; attempt++)
            {
                try
                {
                    await client.PutObjectAsync(Upload(name, content), cancellationToken).ConfigureAwait(false);
                    return true;
                }
                catch (AmazonS3Exception e) when (e.StatusCode == HttpStatusCode.PreconditionFailed)
                {
                    return false;
                }
                catch (AmazonS3Exception e) when (e.StatusCode == HttpStatusCode.Conflict && attempt < MaxAttempts)
                {
                    // Another request for the name was in progress. That does not mean that the object exists.
                    await Task.Delay(25 << attempt, cancellationToken).ConfigureAwait(false);
                }
            }
        });

    /// <inheritdoc/>
    public Task<byte[]?> ReadAsync(string name, CancellationToken cancellationToken) =>
        RequestAsync<byte[]?>(cancellationToken, async client =>
        {
            for (int attempt = 1; ; attempt++)
            {
                try
                {
                    using GetObjectResponse response =
                        await client.GetObjectAsync(_bucket, _root + name, cancellationToken).ConfigureAwait(false);
                    using var content = new MemoryStream((int)Math.Clamp(response.ContentLength, 0, 32 << 20));
                    await response.ResponseStream.CopyToAsync(content, cancellationToken).ConfigureAwait(false);
                    return content.Length == content.Capacity ? content.GetBuffer() : content.ToArray();
                }
                catch (AmazonS3Exception e) when (e.ErrorCode == "NoSuchKey")
                {
                    return null;
                }
                catch (IOException) when (attempt < MaxAttempts)
                {
                    // The SDK's retries end with the headers, and one broken body would fail a whole restore.
                }
            }
        });

    /// <inheritdoc/>
    public async IAsyncEnumerable<ArchiveObject> ListAsync(
        string prefix, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var request = new ListObjectsV2Request { BucketName = _bucket, Prefix = _root + prefix };
        do
        {
            ListObjectsV2Response page = await RequestAsync(
                cancellationToken, client => client.ListObjectsV2Async(request, cancellationToken))
                .ConfigureAwait(false);
            request.ContinuationToken = page.IsTruncated == false ? null
                : page.NextContinuationToken is { Length: > 0 } next ? next
                : throw new IOException($"{Place} sent an incomplete listing. Use an endpoint with ListObjectsV2.");
            foreach (S3Object found in page.S3Objects ?? [])
            {
                yield return new(found.Key[_root.Length..], found.Size ?? 0, found.LastModified!.Value);
            }
        }
        while (request.ContinuationToken is not null);
    }

    /// <inheritdoc/>
    public Task DeleteAsync(string name, CancellationToken cancellationToken) =>
        RequestAsync(cancellationToken, client => client.DeleteObjectAsync(_bucket, _root + name, cancellationToken));

    private static AmazonS3Client Connect(StoreUrl url)
    {
        var config = new AmazonS3Config
        {
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
        };
        if (url.Endpoint is not null)
        {
            config.ServiceURL = url.Endpoint.AbsoluteUri;
            config.ForcePathStyle = true;
            config.AuthenticationRegion = url.Region ?? Environment.GetEnvironmentVariable("AWS_REGION") ?? "us-east-1";
        }
        else if (url.Region is not null)
        {
            config.RegionEndpoint = RegionEndpoint.GetBySystemName(url.Region);
        }

        return new AmazonS3Client(config);
    }

    private PutObjectRequest Upload(string name, ReadOnlyMemory<byte> content) => new()
    {
        BucketName = _bucket,
        Key = _root + name,
        IfNoneMatch = "*",
        InputStream = MemoryMarshal.TryGetArray(content, out ArraySegment<byte> bytes)
            ? new MemoryStream(bytes.Array!, bytes.Offset, bytes.Count, writable: false)
            : new MemoryStream(content.ToArray()),

        // Some compatible services reject the SDK's chunks and trailing CRC, and Object Lock requires a checksum.
        UseChunkEncoding = false,
        DisableDefaultChecksumValidation = true,
        MD5Digest = Convert.ToBase64String(MD5.HashData(content.Span)),
    };

    private async Task<T> RequestAsync<T>(CancellationToken token, Func<IAmazonS3, Task<T>> request)
    {
        try
        {
            return await request(_client.Value).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            token.ThrowIfCancellationRequested();
            throw e is AmazonServiceException { StatusCode: > 0 } response
                ? StoreErrors.Rejected(Place, (int)response.StatusCode, response.ErrorCode)
                : StoreErrors.Failed(Place, e, "Check that a region and AWS credentials are set, and the endpoint.");
        }
    }
}
