using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.RemoteAccess;

/// <summary>Carries the exception of a remote call from the member to the caller.</summary>
internal static class RemoteFailures
{
    /// <summary>The wire form of an exception.</summary>
    public static RemoteFailure ToWire(Exception failure) => new()
    {
        Kind = failure.GetType().Name,
        Message = failure.Message,
        Detail = failure switch
        {
            InvalidRequestException invalid => (long)invalid.Reason,
            LeaseException lease => (long)lease.Reason,
            AuthException auth => (long)auth.Reason,
            MembershipException membership => (long)membership.Reason,
            CompactedRevisionException compacted => compacted.OldestRevision,
            FutureRevisionException future => future.NewestRevision,
            _ => 0,
        },
    };

    /// <summary>The exception of a wire form.</summary>
    /// <param name="failure">The wire form.</param>
    /// <param name="isIdempotent">Whether the call changes nothing, or may be repeated.</param>
    public static HarmonyException FromWire(RemoteFailure failure, bool isIdempotent)
    {
        (string message, long detail) = (failure.Message, failure.Detail);
        return failure.Kind switch
        {
            nameof(InvalidRequestException) => new InvalidRequestException((InvalidRequestReason)detail, message),
            nameof(LeaseException) => new LeaseException((LeaseRefusal)detail, message),
            nameof(AuthException) => new AuthException((AuthRefusal)detail, message),
            nameof(MembershipException) => new MembershipException((MembershipRefusal)detail, message),
            nameof(CompactedRevisionException) => new CompactedRevisionException(message) { OldestRevision = detail },
            nameof(FutureRevisionException) => new FutureRevisionException(message) { NewestRevision = detail },
            nameof(RequestTimeoutException) => new RequestTimeoutException(message),
            nameof(NodeTimeoutException) => new NodeTimeoutException(message),
            nameof(TooManyRequestsException) => new TooManyRequestsException(message),
            nameof(DiskSpaceException) => new DiskSpaceException(message),
            nameof(CorruptClusterException) => new CorruptClusterException(message),
            nameof(ClusterVersionException) => new ClusterVersionException(message),
            nameof(OutcomeUnknownException) => new OutcomeUnknownException(message),
            nameof(NodeStoppedException) => new RequestTimeoutException($"The member has stopped: {message}"),
            _ => new ServerFailedException($"The member failed with {failure.Kind}: {message}", !isIdempotent),
        };
    }
}
