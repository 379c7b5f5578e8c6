using System.Runtime.CompilerServices;
using Azure;
using Azure.Core;
using Azure.Identity;
using Azure.Storage;
using Azure.Storage.Blobs;
using Azure.Storage.Blobs.Models;

namespace HarmonyDB.Archive;

/// <summary>An archive in an existing container of Azure Blob Storage.</summary>
/// <remarks>Thread-safe. A failure is an <see cref="ArchiveStoreException"/> that holds no credential.</remarks>
public sealed class AzureArchiveStore : IArchiveStore
{
    internal const string ConnectionVariable = "AZURE_STORAGE_CONNECTION_STRING";

    // The service checks the right to overwrite, and immutability, before it checks the condition.
    private static readonly string[] ExistsCodes =
    [
        "BlobAlreadyExists", "ConditionNotMet", "UnauthorizedBlobOverwrite",
        "BlobImmutableDueToPolicy", "BlobImmutableDueToLegalHold",
    ];

    private readonly BlobContainerClient _container;
    private readonly string _root;
    private volatile bool _hasSucceeded;

    /// <summary>
    /// Uses <c>AZURE_STORAGE_CONNECTION_STRING</c>, unless the URL names another endpoint: that gets the SDK's
    /// <see cref="DefaultAzureCredential"/>. It makes no request.
    /// </summary>
    /// <param name="url"><c>azblob://CONTAINER/PREFIX</c>. The query may have the account's <c>endpoint</c>.</param>
    /// <exception cref="ArgumentException">
    /// The URL is malformed or has a credential or an unknown option, or no account is named.
    /// </exception>
    public AzureArchiveStore(Uri url)
    {
        var parts = new StoreUrl(url, "azblob", "endpoint");
        _container = Connect(parts.Endpoint).GetBlobContainerClient(parts.Bucket);
        _root = parts.Root;
    }

    /// <summary>Uses the application's client. It makes no request.</summary>
    /// <param name="container">The client. It must not read from a secondary region, which lags.</param>
    /// <param name="prefix">The archive's directory in the container; empty for the whole container.</param>
    /// <exception cref="ArgumentNullException">An argument is null.</exception>
    public AzureArchiveStore(BlobContainerClient container, string prefix = "")
    {
        ArgumentNullException.ThrowIfNull(container);
        _container = container;
        _root = StoreUrl.RootOf(prefix);
    }

    /// <inheritdoc/>
    public async Task<bool> CreateAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellationToken)
    {
        var options = new BlobUploadOptions
        {
            Conditions = new() { IfNoneMatch = ETag.All },
            TransferValidation = new() { ChecksumAlgorithm = StorageChecksumAlgorithm.MD5 },
        };
        return await RequestAsync(
            () => Blob(name).UploadAsync(new BinaryData(content), options, cancellationToken),
            ExistsCodes,
            cancellationToken).ConfigureAwait(false) is not null;
    }

    /// <inheritdoc/>
    public async Task<byte[]?> ReadAsync(string name, CancellationToken cancellationToken)
    {
        // An application's client has no ErrorBufferingPolicy, so its download may outlast the token.
        Response<BlobDownloadResult>? response = await RequestAsync(
            () => Task.Run(() => Blob(name).DownloadContentAsync(cancellationToken)).WaitAsync(cancellationToken),
            ["BlobNotFound"],
            cancellationToken).ConfigureAwait(false);
        return response?.Value.Content.ToArray();
    }

    /// <inheritdoc/>
    public IAsyncEnumerable<ArchiveObject> ListAsync(string prefix, CancellationToken cancellationToken) =>
        ListAsync(prefix, () => { }, cancellationToken);

    /// <inheritdoc/>
    public async IAsyncEnumerable<ArchiveObject> ListAsync(
        string prefix, Action pageRead, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        IAsyncEnumerator<Page<BlobItem>> pages = _container
            .GetBlobsAsync(BlobTraits.Metadata, BlobStates.None, _root + prefix, cancellationToken)
            .AsPages()
            .GetAsyncEnumerator(cancellationToken);
        await using ConfiguredAsyncDisposable disposal = pages.ConfigureAwait(false);
        while (await RequestAsync(() => pages.MoveNextAsync().AsTask(), [], cancellationToken).ConfigureAwait(false))
        {
            pageRead();
            foreach (BlobItem blob in pages.Current.Values.Where(b => b.Metadata?.ContainsKey("hdi_isfolder") != true))
            {
                BlobItemProperties found = blob.Properties;
                yield return new(blob.Name[_root.Length..], found.ContentLength ?? 0, found.LastModified!.Value);
            }
        }
    }

    /// <summary>Deletes an object with its snapshots, if it exists.</summary>
    public Task DeleteAsync(string name, CancellationToken cancellationToken) => RequestAsync(
        () => Blob(name).DeleteAsync(DeleteSnapshotsOption.IncludeSnapshots, cancellationToken: cancellationToken),
        ["BlobNotFound"],
        cancellationToken);

    private static BlobServiceClient Connect(Uri? endpoint)
    {
        BlobClientOptions options = WithBriefRetries(new BlobClientOptions());
        options.AddPolicy(new ErrorBufferingPolicy(), HttpPipelinePosition.BeforeTransport);
        BlobServiceClient? account;
        try
        {
            account = Environment.GetEnvironmentVariable(ConnectionVariable)?.Trim() is { Length: > 0 } connection
                ? new BlobServiceClient(connection, options)
                : null;
        }
        catch (Exception)
        {
            throw new ArgumentException($"{ConnectionVariable} is malformed. Copy it from the storage account.");
        }

        if (account is not null && Address(account.Uri) == Address(endpoint ?? account.Uri))
        {
            return account;
        }

        return endpoint?.Scheme == "https"
            ? new(endpoint, new DefaultAzureCredential(WithBriefRetries(new DefaultAzureCredentialOptions())), options)
            : throw new ArgumentException(
                $"Name the account with ?endpoint=https://ACCOUNT.blob.core.windows.net, or set {ConnectionVariable}.");

        static string Address(Uri url) => url.GetLeftPart(UriPartial.Path).TrimEnd('/');
    }

    // The archive retries for longer.
    private static T WithBriefRetries<T>(T options)
        where T : ClientOptions
    {
        options.Retry.MaxRetries = 1;
        options.Retry.Delay = TimeSpan.FromMilliseconds(200);
        return options;
    }

    private BlobClient Blob(string name) => _container.GetBlobClient(_root + name);

    // Returns the default for an expected error code.
    private async Task<T?> RequestAsync<T>(Func<Task<T>> request, string?[] expected, CancellationToken token)
    {
        try
        {
            T result = await request().ConfigureAwait(false);
            _hasSucceeded = true;
            return result;
        }
        catch (RequestFailedException e) when (expected.Contains(e.ErrorCode))
        {
            return default;
        }
        catch (Exception e)
        {
            token.ThrowIfCancellationRequested();
            throw new AzureErrors(_container.Name, _hasSucceeded).Translate(e);
        }
    }
}
