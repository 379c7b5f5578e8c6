using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Replication;

// The events of a replica whose members come from Akka.Cluster.
internal sealed partial class Replica
{
    private ReplicaState State => new(_identity, _node, Configuration, _monitor.Report(_node));

    /// <summary>Event: this is how Akka.Cluster sees the nodes with the database's role.</summary>
    public void SeeCluster(ClusterView view)
    {
        _discovery!.See(view, _now);
        _rejoin?.Found([.. view.Nodes.Select(node => node.Name)]);
        Discover();
        Pump();
    }

    private void Discover()
    {
        if (_discovery!.Step(State, _now) is { } reason)
        {
            _removal.Retire(_identity, reason);
        }

        if (_node is null)
        {
            TryCreateCluster();
        }
        else if (_node.Role == Role.Leader && !IsHeld && State.IsConfigurationSettled)
        {
            _removal.MembershipConfirmed();
            _changes.Suggest(_discovery.Plan(_node, Configuration!), _node, Configuration!, _now);
        }
    }

    private void DiscoverFrom(Hello hello)
    {
        if (_discovery!.Heard(hello.Sender, hello.Report, State, _now))
        {
            TakeHello(hello);
            Discover();
        }
    }

    private void DiscoverFrom(HelloResponse response)
    {
        if (!_discovery!.Heard(response.Sender, null, State, _now))
        {
            return;
        }

        _versions.Heard(response.Sender, Configuration, _now);
        _rejoin?.Heard(response);
        Warn(_settings.Compare(response));

        // A rejection by another database means nothing: the census decides between the two.
        bool isRejected = response.Refusal.Length > 0
            && (response.GreetedBirthId, response.GreetedMemberId) == (_identity.BirthId, _identity.MemberId)
            && (_identity.IsBlank || response.Sender.ClusterId == _identity.ClusterId);
        if (isRejected && response.RequiredVersion > _identity.SupportedVersion)
        {
            Emit(new StopEffect($"{response.Sender.Name} refuses this node: {response.Refusal}."));
        }
        else if (isRejected && response.RequiredVersion == 0 && !_identity.IsBlank)
        {
            _removal.Notified();
        }
        else if (_node is null && _adopted is null && response.Configuration?.Find(_identity.BirthId) is not null)
        {
            Adopt(response);
        }
        else if (response.Refusal.Length == 0 && response.Sender.ClusterId == _identity.ClusterId
            && response.Sender.MemberId == _node?.Leader.Value)
        {
            _removal.MembershipConfirmed();
        }

        // A node of an earlier release reports only by its responses.
        if (response.Sender.SupportedVersion < ClusterVersion.V3)
        {
            Discover();
        }
    }

    // A leader that addresses this node has compared the cluster ids already.
    private bool IsReleasedBy(RaftMessage message)
    {
        if (_discovery is not null && message is (Heartbeat or AppendEntries))
        {
            _discovery.VouchedFor(State);
            Discover();
        }

        return !IsHeld;
    }
}
