using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Replication;

// Greetings and their answers: how the cluster comes into being, and who belongs to it.
internal sealed partial class Replica
{
    /// <summary>
    /// Event: these are the nodes to be born with, or to ask to be taken in, as they were found. Means nothing once the folder belongs to a cluster, whose
    /// configuration says who its members are.
    /// </summary>
    /// <param name="members">This node among them, in the order that all nodes agree on.</param>
    /// <param name="joins">Whether there is a cluster already, and none is to be created.</param>
    public void ListMembers(IReadOnlyList<NodeIdentity> members, bool joins)
    {
        if (_node is null && _adopted is null)
        {
            ElectionSettings settings = ElectionSettings.From(_options.RaftOptions(new MemberId(1)));
            _bootstrap = new Bootstrap(members, _options.BirthProbeInterval, _random, settings, joins, isPatient: true);
            _rejoin?.Found(members);
            TryCreateCluster();
        }
    }

    private void TryCreateCluster()
    {
        // One whose files were damaged was a member: an empty cluster in place of that one would forget everything.
        if (_identity.Replaces == default && _adopted is null && _bootstrap.TryCreate(_identity) is { } created)
        {
            Adopt(new HelloResponse(_identity, created, ""));
            _effects.Add(new NoticeEffect(NoticeKind.Membership, false,
                $"All {created.Members.Count} listed members are uninitialized: bootstrapping cluster "
                + $"{created.ClusterId:x16}."));
        }
    }

    private void Adopt(HelloResponse answer)
    {
        _adopted = answer;
        _effects.Add(InitialMembership.Append(answer));
    }

    private void Answer(Hello greeting)
    {
        _rejoin?.Heard(greeting.Sender);
        // Only what is committed may be told: a member id that is not may be given to another folder.
        if (_node is not null && (Configuration is null || _node.ConfigurationIndex > _node.Commit))
        {
            return;
        }

        if (_node is not null
            && greeting.Sender.IsBlank
            && Configuration!.Find(greeting.Sender.BirthId) is null
            && greeting.Sender.SupportedVersion >= Configuration.Version)
        {
            MemberChanges.Bind(greeting.Sender, _node, Configuration);
            _changes.Replace(greeting.Sender, _node, Configuration, _now);
            if (_node.ConfigurationIndex > _node.Commit)
            {
                // Just proposed, and not to be told before it is committed, either.
                return;
            }
        }

        var sender = new MemberId(greeting.Sender.MemberId);
        if (_node is not null && greeting.Sender.ClusterId == _identity.ClusterId && !_node.Configuration.IsMember(sender))
        {
            // As one that asks for votes is told (R5): one member's word is enough, and is remembered there.
            var removed = new MemberRemoved(_node.Id, sender, _node.Term, _node.ConfigurationIndex);
            _effects.Add(new SendEffect(greeting.Sender.RaftAddress, Frame(removed)));
        }

        _effects.Add(_bootstrap.Answer(
            greeting, _identity, _node is null ? null : Configuration, _node?.ConfigurationIndex ?? default, _node?.Role == Role.Leader, OtherLeader()));
    }

    private string OtherLeader() => _node is { Role: not Role.Leader } node ? Configuration?.Find(node.Leader)?.RaftAddress ?? "" : "";

    private void TakeAnswer(HelloResponse answer)
    {
        _rejoin?.Heard(answer);
        BootstrapVerdict verdict = _bootstrap.Take(answer, _identity, Configuration);
        if (verdict.Warning is not null)
        {
            _effects.Add(new NoticeEffect(NoticeKind.Membership, true, verdict.Warning));
        }

        // A removal that is known is recorded first, and stops the node then.
        if (verdict.Stop is not null && !_removal.IsKnown)
        {
            _effects.Add(new StopEffect(verdict.Stop));
        }
        else if (verdict.Adopts && _node is null && _adopted is null)
        {
            Adopt(answer);
        }
        else if (_node is null)
        {
            TryCreateCluster();
        }
    }
}
