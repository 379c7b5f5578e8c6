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
/// <remarks>Thread-safe. A failure is an <see cref="ArchiveStoreException"/> that holds no credential.</remarks>
public sealed class S3ArchiveStore : IArchiveStore
{
    private readonly Lazy<IAmazonS3> _client;
    private readonly string _bucket;
    private readonly string _root;

    /// <summary>Uses the SDK's default credentials. It makes no request.</summary>
    /// <param name="url"><c>s3://BUCKET/PREFIX</c>. The query may have <c>region</c> and <c>endpoint</c>.</param>
    /// <exception cref="ArgumentException">The URL is malformed, or has a credential or an unknown option.</exception>
    public S3ArchiveStore(Uri url)
    {
        var parts = new StoreUrl(url, "s3", "endpoint", "region");
        _bucket = parts.Bucket;
        _root = parts.Root;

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
        _client = new(client);
        _bucket = bucket;
        _root = StoreUrl.RootOf(prefix);
    }

    // AWS reserves these suffixes for directory buckets and their access points.
    private bool IsDirectoryBucket =>
        _bucket.EndsWith("--x-s3", StringComparison.Ordinal) || _bucket.EndsWith("--xa-s3", StringComparison.Ordinal);

    private S3Errors Errors => new(_bucket, IsDirectoryBucket);

    /// <inheritdoc/>
    public Task<bool> CreateAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellationToken) =>
        RequestAsync(cancellationToken, async client =>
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
        });

    /// <inheritdoc/>
    public Task<byte[]?> ReadAsync(string name, CancellationToken cancellationToken) =>
        RequestAsync<byte[]?>(cancellationToken, async client =>
        {
            try
            {
                using GetObjectResponse response =
                    await client.GetObjectAsync(_bucket, _root + name, cancellationToken).ConfigureAwait(false);
                return await ReadBodyAsync(response, cancellationToken).ConfigureAwait(false);
            }
            catch (AmazonS3Exception e) when (e.ErrorCode == "NoSuchKey")
            {
                return null;
            }
        });

    /// <inheritdoc/>
    public IAsyncEnumerable<ArchiveObject> ListAsync(string prefix, CancellationToken cancellationToken) =>
        ListAsync(prefix, () => { }, cancellationToken);

    /// <inheritdoc/>
    public async IAsyncEnumerable<ArchiveObject> ListAsync(
        string prefix, Action pageRead, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var request = new ListObjectsV2Request { BucketName = _bucket, Prefix = _root + prefix };
        do
        {
            ListObjectsV2Response page = await RequestAsync(
                cancellationToken, client => client.ListObjectsV2Async(request, cancellationToken))
                .ConfigureAwait(false);
            request.ContinuationToken = page.IsTruncated == false ? null
                : page.NextContinuationToken is { Length: > 0 } next ? next
                : throw new ArchiveStoreException(
                    $"{Errors.Place} sent an incomplete listing. Use an endpoint with ListObjectsV2.",
                    isTransient: false);
            pageRead();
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
            HttpClientFactory = new BufferingClientFactory(),

            // The archive retries for longer. The SDK needs one retry to correct the region or the clock.
            MaxErrorRetry = 1,

            // The SDK renews a directory bucket's session on a timer, where a failed request ends the process.
            DisableS3ExpressSessionAuth = true,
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
        MD5Digest = IsDirectoryBucket ? null : Convert.ToBase64String(MD5.HashData(content.Span)),
        ChecksumSHA256 = IsDirectoryBucket ? Convert.ToBase64String(SHA256.HashData(content.Span)) : null,
    };

    private async Task<byte[]> ReadBodyAsync(GetObjectResponse response, CancellationToken token)
    {
        using var content = new MemoryStream((int)Math.Clamp(response.ContentLength, 0, 32 << 20));
        try
        {
            await response.ResponseStream.CopyToAsync(content, token).ConfigureAwait(false);
        }
        catch (AmazonClientException)
        {
            // The content does not match its length or checksum.
            throw StoreErrors.BrokenResponse(Errors.Place);
        }

        return content.Length == content.Capacity ? content.GetBuffer() : content.ToArray();
    }

    private async Task<T> RequestAsync<T>(CancellationToken token, Func<IAmazonS3, Task<T>> request)
    {
        try
        {
            // The SDK's credential providers may block, and take no token.
            return await Task.Run(() => request(_client.Value), token).WaitAsync(token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not ArchiveStoreException)
        {
            token.ThrowIfCancellationRequested();
            throw Errors.Translate(e);
        }
    }
}
