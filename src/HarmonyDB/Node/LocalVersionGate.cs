using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.RemoteAccess;
using HarmonyDB.Replication;
using HarmonyDB.Requests;

namespace HarmonyDB.Node;

/// <summary>Decides on a member whether the cluster version allows a request.</summary>
internal sealed class LocalVersionGate(LocalNode node) : IVersionGate
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private volatile Confirmation? _confirmed;

    /// <inheritdoc/>
    public int KnownVersion => Math.Max(
        node.Incarnation.OpenFiles?.Keyspace.ClusterVersion ?? ClusterVersion.V1,
        _confirmed is { } confirmed && confirmed.Incarnation == node.Incarnation ? confirmed.Version : 0);

    /// <summary>Describes the members that do not support a version, or are not known to.</summary>
    public static string[] MembersBelow(int version, ReplicaView view) =>
    [
        .. from member in view.Configuration?.Members ?? []
           where member.Id.Value != view.Identity.MemberId
           let supported = view.SupportedVersions.GetValueOrDefault(member.Id)
           where supported < version
           select $"{(member.IsBound ? member.Name : member.RaftAddress)} "
               + (supported == 0 ? "(not heard from)" : $"(supports version {supported})"),
    ];

    /// <inheritdoc/>
    public async Task RequireAsync(int version, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (KnownVersion >= version)
        {
            return;
        }

        // Unless a member holds it, data of an older release rises to the oldest served version soon after the start.
        // The wait ends early, so that a caller on another node gets the reason.
        TimeSpan deadline = node.Clock() + (timeout * 0.9);
        while (true)
        {
            try
            {
                await ConfirmAsync(version, timeout, cancellationToken).ConfigureAwait(false);
                return;
            }
            catch (ClusterVersionException) when (node.View.WhyVersionIsHeld is { } reason)
            {
                throw new ClusterVersionException($"Nothing was written. {reason}");
            }
            catch (ClusterVersionException e) when (version <= ClusterVersion.Oldest)
            {
                await (node.Clock() < deadline
                    ? Task.Delay(PollInterval, cancellationToken)
                    : throw new RequestTimeoutException(e.Message)).ConfigureAwait(false);
            }
        }
    }

    // This node may lag behind the entry that raised the version. A store that is being rebuilt says nothing.
    private async Task ConfirmAsync(int version, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var claim = new Confirmation(node.Incarnation, version);
        await new ReadRouter(node, new RequestOptions(timeout, UsesSession: true))
            .CallAsync(RemoteMethods.RequireVersion, version, () => RequireHere(version), cancellationToken)
            .ConfigureAwait(false);
        _confirmed = version > KnownVersion ? claim : _confirmed;
    }

    private RemoteMethods.Nothing RequireHere(int version)
    {
        int current = node.ServingIncarnation.Files.Keyspace.ClusterVersion;
        if (current < version && current < ClusterVersion.Oldest)
        {
            throw ClusterVersionException.TooOld();
        }

        if (current < version)
        {
            string remedy = MembersBelow(version, node.View) is { Length: > 0 } members
                ? $"Upgrade these members: {string.Join(", ", members)}."
                : "All members support it: make sure that all of them run, then run: harmony upgrade finalize.";
            throw new ClusterVersionException(
                $"The request needs cluster version {version}, and the cluster is at version {current}. {remedy}");
        }

        return default;
    }

    /// <summary>
    /// A cluster version that was confirmed by another member, because this member's store was behind.
    /// </summary>
    private sealed record Confirmation(NodeIncarnation Incarnation, int Version);
}
