using Azure;
using Azure.Identity;
using Microsoft.Identity.Client;

namespace HarmonyDB.Archive;

/// <summary>Decides whether a failure of the Azure SDK is transient, and names its remedy.</summary>
/// <param name="container">The container's name.</param>
/// <param name="hadCredential">Whether an earlier request has succeeded.</param>
internal sealed class AzureErrors(string container, bool hadCredential)
{
    private const string CheckIdentity =
        $"Check the endpoint, and the Azure identity or {AzureArchiveStore.ConnectionVariable}.";

    private string Place => $"The Azure container {container}";

    private string CredentialService => $"The credential service for the Azure container {container}";

    // App Service, Container Apps and Arc set the variable for a managed identity.
    private bool HasIdentity => hadCredential || Environment.GetEnvironmentVariable("IDENTITY_ENDPOINT") is not null;

    public ArchiveStoreException Translate(Exception error) =>
        OfUnavailableCredential(error)
        ?? StoreErrors.CausesOf(error).Select(OfResponse).FirstOrDefault(found => found is not null)
        ?? StoreErrors.OfNetwork(error is AuthenticationFailedException ? CredentialService : Place, error)
        ?? StoreErrors.Unusable(Place, error, CheckIdentity);

    private static bool IsTransient(int status, string? code) =>
        code is "Md5Mismatch" || StoreErrors.IsTransient(status);

    private static string RemedyOf(int status, string? code) => code switch
    {
        "BlobImmutableDueToPolicy" => "Keep the period of its immutability policy below the archive's retention.",
        "BlobImmutableDueToLegalHold" => "Nothing can be pruned until its legal hold is cleared.",
        "BlobArchived" or "BlobBeingRehydrated" => "Rehydrate its blobs, and keep them out of the archive tier.",
        _ => StoreErrors.RemedyOf(status),
    };

    // To the SDK, a machine without an identity looks like one whose metadata service is down.
    private ArchiveStoreException? OfUnavailableCredential(Exception error) => error switch
    {
        not CredentialUnavailableException => null,
        _ when HasIdentity => new($"{CredentialService} is unavailable. {CheckIdentity}", isTransient: true),
        _ => new($"{Place} needs a credential, and none was found. {CheckIdentity}", isTransient: false),
    };

    private ArchiveStoreException? OfResponse(Exception cause) => cause switch
    {
        RequestFailedException { Status: >= 300 and var status, ErrorCode: var code } =>
            StoreErrors.Rejected(Place, status, code, IsTransient(status, code), RemedyOf(status, code)),
        MsalServiceException { StatusCode: >= 300 and var status, ErrorCode: var code } =>
            StoreErrors.Rejected(CredentialService, status, code, StoreErrors.IsTransient(status), CheckIdentity),
        _ => null,
    };
}
