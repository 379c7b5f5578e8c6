using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Replication;

// Hello messages and their responses: bootstrap and admission.
internal sealed partial class Replica
{
    private void TryCreateCluster()
    {
        NodeIdentity[]? founders = _discovery is null ? _bootstrap.FindFounders(_identity) : _discovery.FindFounders();

        // A node with corrupt files was a member. Bootstrapping an empty cluster would discard the former cluster's
        // data.
        if (founders is null || _identity.Replaces != default || _adopted is not null)
        {
            return;
        }

        ulong clusterId;
        do
        {
            clusterId = _random.NextUInt64();
        }
        while (clusterId == 0);

        var created = ClusterConfiguration.Initial(clusterId, founders, _options.UnixMilliseconds(_now));
        Adopt(new HelloResponse(_identity, created, ""));
        _effects.Add(new NoticeEffect(NoticeKind.Membership, false, _discovery is null
            ? $"All {founders.Length} listed members are uninitialized: bootstrapping cluster {clusterId:x16}."
            : $"No node of the Akka.Cluster has a database: bootstrapping cluster {clusterId:x16} with "
                + $"{string.Join(", ", founders.Select(founder => founder.RaftAddress))}."));
    }

    private void TakeHello(Hello hello)
    {
        _versions.Heard(hello.Sender, Configuration, _now);
        CheckRestore(hello.Sender);
        Respond(hello);
        ClientUrlPublisher.Heard(hello.Sender, _node, Configuration);
    }

    private void CheckRestore(NodeIdentity peer)
    {
        if (_restoreCheck?.Heard(peer) is { } reason)
        {
            _effects.Add(new StopEffect(reason));
        }
    }

    // With members from Akka.Cluster only a node of an earlier release reads it, and only about harmony.cluster.join.
    private string Objection(Hello hello) =>
        _discovery is null || _options.Joins ? _bootstrap.Objection(hello, _identity) : "";

    private void Warn(string? text)
    {
        if (text is not null)
        {
            _effects.Add(new NoticeEffect(NoticeKind.Membership, true, text));
        }
    }

    private void Adopt(HelloResponse response)
    {
        _adopted = response;
        _effects.Add(InitialMembership.Append(response));
    }

    private void Respond(Hello hello)
    {
        _rejoin?.Heard(hello.Sender);
        // Send only a committed configuration: an uncommitted member id may be reassigned to another directory.
        if (_node is not null && (Configuration is null || _node.ConfigurationIndex > _node.Commit))
        {
            return;
        }

        if (_node is not null
            && hello.Sender.IsBlank
            && Configuration!.Find(hello.Sender.BirthId) is null
            && hello.Sender.SupportedVersion >= Configuration.Version)
        {
            MemberChanges.Bind(hello.Sender, _node, Configuration);
            _changes.Replace(hello.Sender, _node, Configuration, _now);
            if (_node.ConfigurationIndex > _node.Commit)
            {
                // The change was just proposed, and must not be sent before it is committed either.
                return;
            }
        }

        var sender = new MemberId(hello.Sender.MemberId);
        if (_node is not null && hello.Sender.ClusterId == _identity.ClusterId
            && !_node.Configuration.IsMember(sender))
        {
            // Notify it as a removed candidate is notified (R5): one member's notice is enough, and the receiver
            // records it.
            var removed = new MemberRemoved(_node.Id, sender, _node.Term, _node.ConfigurationIndex);
            Emit(new SendEffect(hello.Sender.RaftAddress, Frame(removed)));
        }

        HelloResponse response = _node is null
            ? new HelloResponse(_identity, null, Objection(hello))
            : Admission.Respond(hello.Sender, _identity, Configuration!, _node.Role == Role.Leader, OtherLeader());
        Emit(new SendEffect(hello.Sender.RaftAddress, response with
        {
            ConfigurationIndex = _node?.ConfigurationIndex ?? default,
            Settings = _settings.Own,
            GreetedBirthId = hello.Sender.BirthId,
            GreetedMemberId = hello.Sender.MemberId,
        }));
    }

    private string OtherLeader() =>
        _node is { Role: not Role.Leader } node ? Configuration?.Find(node.Leader)?.RaftAddress ?? "" : "";

    private void TakeResponse(HelloResponse response)
    {
        _versions.Heard(response.Sender, Configuration, _now);
        _rejoin?.Heard(response);
        CheckRestore(response.Sender);
        BootstrapVerdict verdict = _bootstrap.Take(response, _identity, Configuration);
        Warn(verdict.Warning);

        // A known removal is recorded first, and then stops the node.
        if (verdict.Stop is not null && !_removal.IsKnown)
        {
            _effects.Add(new StopEffect(verdict.Stop));
        }
        else if (verdict.Adopts && _node is null && _adopted is null)
        {
            Adopt(response);
        }
        else if (_node is null)
        {
            TryCreateCluster();
        }
    }
}
