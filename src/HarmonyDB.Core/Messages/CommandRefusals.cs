using HarmonyDB.Client;

namespace HarmonyDB.Messages;

/// <summary>
/// Converts the rejection of a command during apply into the exception that its sender gets. In all cases nothing was
/// written.
/// </summary>
internal static class CommandRefusals
{
    /// <summary>The exception for a command that an alarm forbade; null when none did.</summary>
    public static HarmonyException? ForAlarm(CommandResult result) => result.Refusal switch
    {
        CommandRefusal.NoSpace => new DiskSpaceException(
            "The NOSPACE alarm is raised, so the cluster accepts no new data. Nothing was written. "
            + "Delete data or let workers empty their queues. "
            + "Run harmony compact, harmony defrag and harmony alarm disarm."),
        CommandRefusal.Corrupt => new CorruptClusterException(
            "The alarm CORRUPT is raised: the cluster rejects all changes until it is cleared (harmony alarm disarm). "
            + "Nothing was written."),
        CommandRefusal.TooManyAlarms => new TooManyRequestsException("Too many alarms are raised. Disarm some first."),
        _ => null,
    };

    /// <summary>The exception for a command that access control rejected; null if it did not.</summary>
    public static AuthException? ForAuth(Command command, CommandResult result) =>
        result.Refusal == CommandRefusal.AuthRefused ? Denials.Of((AuthRefusal)result.AuthRefusal, command) : null;

    /// <summary>
    /// The exception for a command that was rejected because a lease is missing or already exists; null otherwise.
    /// </summary>
    public static LeaseException? ForLease(Command command, CommandResult result) => result.Refusal switch
    {
        CommandRefusal.LeaseExists => new LeaseException(LeaseRefusal.AlreadyExists,
            $"Lease {command.LeaseGrant?.Id:x} already exists."),
        CommandRefusal.LeaseNotFound => LeaseNotFound(command.LeaseRevoke?.Id ?? command.Put?.Lease ?? 0),
        _ => null,
    };

    /// <summary>The exception for a missing lease. The id is 0 if it is unknown.</summary>
    public static LeaseException LeaseNotFound(long id) => new(
        LeaseRefusal.NotFound, id == 0 ? "A lease that the request names has ended or never existed." :
            $"There is no lease {id:x}: it has ended or never existed.");

    /// <summary>Throws if the command was rejected.</summary>
    /// <param name="result">What applying gave.</param>
    /// <param name="revision">The requested revision, if any.</param>
    /// <exception cref="HarmonyException">It was refused.</exception>
    public static void ThrowIfRefused(CommandResult result, long revision)
    {
        switch (result.Refusal)
        {
            case CommandRefusal.NotRefused:
                return;
            case CommandRefusal.Compacted:
                throw new CompactedRevisionException(revision, result.CompactedRevision);
            case CommandRefusal.FutureRevision:
                throw new FutureRevisionException(revision, result.Revision);
            case CommandRefusal.KeyNotFound:
                throw new InvalidRequestException(InvalidRequestReason.KeyNotFound,
                    "The key does not exist, so its value or lease cannot be kept.");
            default:
                throw new InvalidRequestException(InvalidRequestReason.Malformed,
                    "The lease does not exist, or already exists.");
        }
    }
}
