using System.Net;
using Amazon.Runtime;
using Amazon.S3;

namespace HarmonyDB.Archive;

/// <summary>Decides whether a failure of the AWS SDK is transient, and names its remedy.</summary>
internal sealed class S3Errors(string bucket, bool isDirectoryBucket)
{
    public string Place => $"The S3 bucket {bucket}";

    private string CredentialService => $"The credential service for the S3 bucket {bucket}";

    public ArchiveStoreException Translate(Exception error) =>
        OfResponse(error)
        ?? OfContainerCredentials(error)
        ?? StoreErrors.OfNetwork(Place, error)
        ?? StoreErrors.Unusable(Place, error, "Check that a region and AWS credentials are set, and the endpoint.");

    private static bool IsTransient(int status, string code) => code switch
    {
        "RequestTimeout" or "IncompleteBody" or "BadDigest" or "IDPCommunicationError" => true,
        "Throttling" or "ThrottlingException" or "KMS.ThrottlingException" => true,
        _ when IsAboutRetention(code) => false,

        // In a conflict, another request for the name was in progress. That does not mean that the object exists.
        _ => status == 409 || StoreErrors.IsTransient(status),
    };

    private static bool IsAboutRetention(string code) => Has(code, "ObjectLock") || Has(code, "Immutable");

    private static bool Has(string text, string part) => text.Contains(part, StringComparison.Ordinal);

    private ArchiveStoreException? OfResponse(Exception error)
    {
        AmazonServiceException? response = StoreErrors.CausesOf(error).OfType<AmazonServiceException>()
            .FirstOrDefault(cause => cause.StatusCode >= HttpStatusCode.MultipleChoices);
        if (response is null)
        {
            return null;
        }

        (int status, string code) = ((int)response.StatusCode, response.ErrorCode ?? "");
        (string place, string remedy) = response is AmazonS3Exception or AmazonUnmarshallingException
            ? (Place, RemedyOf(status, code, response.Message))
            : (CredentialService, "Check the role, its trust policy and the identity that assumes it.");
        return StoreErrors.Rejected(place, status, code, IsTransient(status, code), remedy);
    }

    private string RemedyOf(int status, string code, string text) => status switch
    {
        _ when Has(code, "KMS.") || Has(text, "kms:") =>
            "Check that the bucket's KMS key is enabled, and allow kms:GenerateDataKey and kms:Decrypt on it.",
        _ when IsAboutRetention(code) => "Keep the period of its lock below the archive's retention.",
        403 when isDirectoryBucket => "Check the credentials and the clock, and allow s3express:CreateSession on it.",
        _ => StoreErrors.RemedyOf(status),
    };

    // The SDK's provider for containers keeps only the text of its failure.
    private ArchiveStoreException? OfContainerCredentials(Exception error)
    {
        string text = error.GetBaseException().Message;
        if (!Has(text, "Unable to retrieve credentials. Message"))
        {
            return null;
        }

        string[] refusals = [": 400 ", ": 401 ", ": 403 ", ": 404 ", "Could not find", "is denied", "certificate"];
        return refusals.Any(refusal => Has(text, refusal))
            ? new($"{CredentialService} cannot be used. Check the container's role and its token.", isTransient: false)
            : new($"{CredentialService} is unavailable. {StoreErrors.TryAgain}", isTransient: true);
    }
}
