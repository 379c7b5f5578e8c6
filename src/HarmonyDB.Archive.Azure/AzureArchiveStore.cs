using System.Runtime.CompilerServices;
using Azure;
using Azure.Identity;
using Azure.Storage;
using Azure.Storage.Blobs;
using Azure.Storage.Blobs.Models;

namespace HarmonyDB.Archive;

/// <summary>An archive in an existing container of Azure Blob Storage.</summary>
/// <remarks>Thread-safe. A failed request throws an <see cref="IOException"/> that holds no credential.</remarks>
public sealed class AzureArchiveStore : IArchiveStore
{
    private const string ConnectionVariable = "AZURE_STORAGE_CONNECTION_STRING";

    private readonly BlobContainerClient _container;
    private readonly string _root;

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
        (_container, _root) = (Connect(parts.Endpoint).GetBlobContainerClient(parts.Bucket), parts.Root);
    }

    /// <summary>Uses the application's client. It makes no request.</summary>
    /// <param name="container">The client. It must not read from a secondary region, which lags.</param>
    /// <param name="prefix">The archive's directory in the container; empty for the whole container.</param>
    /// <exception cref="ArgumentNullException">An argument is null.</exception>
    public AzureArchiveStore(BlobContainerClient container, string prefix = "")
    {
        ArgumentNullException.ThrowIfNull(container);
        (_container, _root) = (container, StoreUrl.RootOf(prefix));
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
            ["BlobAlreadyExists", "ConditionNotMet", "BlobImmutableDueToPolicy"],
            cancellationToken).ConfigureAwait(false) is not null;
    }

    /// <inheritdoc/>
    public async Task<byte[]?> ReadAsync(string name, CancellationToken cancellationToken)
    {
        Response<BlobDownloadResult>? response = await RequestAsync(
            () => Blob(name).DownloadContentAsync(cancellationToken), ["BlobNotFound"], cancellationToken)
            .ConfigureAwait(false);
        return response?.Value.Content.ToArray();
    }

    /// <inheritdoc/>
    public async IAsyncEnumerable<ArchiveObject> ListAsync(
        string prefix, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        IAsyncEnumerator<BlobItem> blobs = _container
            .GetBlobsAsync(BlobTraits.Metadata, BlobStates.None, _root + prefix, cancellationToken)
            .GetAsyncEnumerator(cancellationToken);
        await using ConfiguredAsyncDisposable disposal = blobs.ConfigureAwait(false);
        while (await RequestAsync(() => blobs.MoveNextAsync().AsTask(), [], cancellationToken).ConfigureAwait(false))
        {
            if (blobs.Current.Metadata?.ContainsKey("hdi_isfolder") == true)
            {
                continue;
            }

            BlobItemProperties found = blobs.Current.Properties;
            yield return new(blobs.Current.Name[_root.Length..], found.ContentLength ?? 0, found.LastModified!.Value);
        }
    }

    /// <inheritdoc/>
    public Task DeleteAsync(string name, CancellationToken cancellationToken) => RequestAsync(
        () => Blob(name).DeleteAsync(cancellationToken: cancellationToken), ["BlobNotFound"], cancellationToken);

    private static BlobServiceClient Connect(Uri? endpoint)
    {
        BlobServiceClient? account;
        try
        {
            account = Environment.GetEnvironmentVariable(ConnectionVariable)?.Trim() is { Length: > 0 } connection
                ? new BlobServiceClient(connection)
                : null;
        }
        catch (Exception)
        {
            throw new ArgumentException($"{ConnectionVariable} is malformed. Copy it from the storage account.");
        }

        return account is not null && Address(account.Uri) == Address(endpoint ?? account.Uri) ? account
            : endpoint?.Scheme == "https" ? new BlobServiceClient(endpoint, new DefaultAzureCredential())
            : throw new ArgumentException(
                $"Name the account with ?endpoint=https://ACCOUNT.blob.core.windows.net, or set {ConnectionVariable}.");

        static string Address(Uri url) => url.GetLeftPart(UriPartial.Path).TrimEnd('/');
    }

    private BlobClient Blob(string name) => _container.GetBlobClient(_root + name);

    // Returns the default for an expected error code.
    private async Task<T?> RequestAsync<T>(Func<Task<T>> request, string?[] expected, CancellationToken token)
    {
        try
        {
            return await request().ConfigureAwait(false);
        }
        catch (RequestFailedException e) when (expected.Contains(e.ErrorCode))
        {
            return default;
        }
        catch (Exception e)
        {
            token.ThrowIfCancellationRequested();
            string place = $"The Azure container {_container.Name}";
            throw e is RequestFailedException { Status: > 0 } response
                ? StoreErrors.Rejected(place, response.Status, response.ErrorCode)
                : StoreErrors.Failed(place, e, $"Check the endpoint, and the Azure identity or {ConnectionVariable}.");
        }
    }
}
