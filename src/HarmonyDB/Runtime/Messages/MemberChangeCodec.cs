using HarmonyDB.Raft;

namespace HarmonyDB.Messages;

/// <summary>Converts membership changes to and from their wire form.</summary>
internal static class MemberChangeCodec
{
    /// <summary>Encodes a change.</summary>
    public static ForwardedChangeMessage ToWire(ForwardedChange forwarded)
    {
        var wire = new ForwardedChangeMessage { ClusterId = forwarded.ClusterId, ChangeId = forwarded.ChangeId };
        switch (forwarded.Change)
        {
            case AddMember add:
                wire.Kind = ForwardedChangeMessage.Types.Kind.Add;
                wire.RaftAddress = add.RaftAddress;
                wire.IsLearner = add.IsLearner;
                wire.UrlScheme = add.UrlScheme;
                break;
            case PromoteMember promote:
                wire.Kind = ForwardedChangeMessage.Types.Kind.Promote;
                wire.MemberId = promote.Member.Value;
                break;
            case ReplaceMember replace:
                wire.Kind = ForwardedChangeMessage.Types.Kind.Replace;
                wire.MemberId = replace.Member.Value;
                wire.SuccessorId = replace.Successor.Value;
                break;
            case RemoveMember remove:
                wire.Kind = ForwardedChangeMessage.Types.Kind.Remove;
                wire.MemberId = remove.Member.Value;
                break;
            case UpdateMember update:
                wire.Kind = ForwardedChangeMessage.Types.Kind.Update;
                wire.MemberId = update.Member.Value;
                wire.RaftAddress = update.RaftAddress;
                wire.UrlScheme = update.UrlScheme;
                break;
            case FinalizeUpgrade:
                wire.Kind = ForwardedChangeMessage.Types.Kind.FinalizeUpgrade;
                break;
            case TransferLeadership transfer:
                wire.Kind = ForwardedChangeMessage.Types.Kind.TransferLeadership;
                wire.MemberId = transfer.Member.Value;
                break;
            default:
                throw new ArgumentException($"{forwarded.Change.GetType().Name} has no wire form.", nameof(forwarded));
        }

        return wire;
    }

    /// <summary>Decodes a change.</summary>
    /// <exception cref="MalformedMessageException">Its kind is unknown to this version.</exception>
    public static ForwardedChange FromWire(ForwardedChangeMessage wire)
    {
        var member = new MemberId(wire.MemberId);
        MemberChange change = wire.Kind switch
        {
            ForwardedChangeMessage.Types.Kind.Add => new AddMember(wire.RaftAddress, wire.IsLearner, wire.UrlScheme),
            ForwardedChangeMessage.Types.Kind.Promote => new PromoteMember(member),
            ForwardedChangeMessage.Types.Kind.Replace => new ReplaceMember(member, new MemberId(wire.SuccessorId)),
            ForwardedChangeMessage.Types.Kind.Remove => new RemoveMember(member),
            ForwardedChangeMessage.Types.Kind.Update => new UpdateMember(member, wire.RaftAddress, wire.UrlScheme),
            ForwardedChangeMessage.Types.Kind.FinalizeUpgrade => new FinalizeUpgrade(),
            ForwardedChangeMessage.Types.Kind.TransferLeadership => new TransferLeadership(member),
            _ => throw new MalformedMessageException($"A membership change is of kind {(int)wire.Kind}, which this "
                + "version does not know."),
        };
        return new ForwardedChange(wire.ClusterId, wire.ChangeId, change);
    }

    /// <summary>Encodes a response.</summary>
    public static ForwardedChangeAnswerMessage ToWire(ForwardedChangeResponse response) => new()
    {
        ChangeId = response.ChangeId,
        Outcome = (uint)response.Outcome,
        MemberId = response.Member.Value,
        Configuration = response.Configuration?.ToMessage(),
    };

    /// <summary>Decodes a response. An outcome that this version does not know counts as unknown.</summary>
    /// <exception cref="MalformedMessageException">Its configuration breaks a rule.</exception>
    public static ForwardedChangeResponse FromWire(ForwardedChangeAnswerMessage wire) => new(
        wire.ChangeId,
        wire.Outcome <= int.MaxValue && Enum.IsDefined((ChangeOutcome)wire.Outcome)
            ? (ChangeOutcome)wire.Outcome
            : ChangeOutcome.Unknown,
        new MemberId(wire.MemberId),
        wire.Configuration is null ? null : ClusterConfiguration.From(wire.Configuration));
}
