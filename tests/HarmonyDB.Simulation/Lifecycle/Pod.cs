using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;

namespace HarmonyDB.Simulation;

/// <summary>A process that embeds a node: a real replica, on a volume whose writes are durable at once.</summary>
internal sealed class Pod
{
    // As in GracefulLeave.
    private static readonly TimeSpan VoteTimeout = TimeSpan.FromSeconds(4);

    private readonly Deployment _world;
    private readonly PodSettings _settings;
    private readonly TimeSpan _joinsAt;
    private Replica _replica;
    private TimeSpan _nextGossip;
    private TimeSpan? _leavesSince;
    private bool _hasJoined;

    public Pod(Deployment world, string address, Volume volume, PodSettings settings)
    {
        _world = world;
        _settings = settings;
        _joinsAt = world.Now + world.Draw(200, 4000);
        Address = address;
        Volume = volume;
        Cluster = settings.Cluster ?? world.Cluster;
        Uid = (long)world.NextId();
        _replica = Open();
    }

    public string Address { get; }

    public Volume Volume { get; }

    public AkkaClusterModel Cluster { get; }

    public long Uid { get; }

    public TimeSpan? EndedAt { get; private set; }

    public bool IsRunning => EndedAt is null;

    /// <summary>Why it stopped by itself; null if it did not.</summary>
    public string? StopReason { get; private set; }

    public List<NoticeEffect> Notices { get; } = [];

    public ReplicaView View => _replica.View;

    /// <summary>Whether a linearizable read would succeed.</summary>
    public bool CanRead => IsRunning && View is { Leader.IsNone: false, IsHeld: false } view
        && _world.LeaderOf(view) is { } leader && view.Applied.Value + 2 >= leader.View.Commit.Value;

    public HealthVerdict Health => CanRead ? View.Readiness.IfReadable : View.Readiness.IfNotReadable;

    public bool IsReady => IsRunning && Health.Level != HealthLevel.Unhealthy;

    /// <summary>SIGTERM.</summary>
    public void Leave()
    {
        _leavesSince ??= _world.Now;
        _nextGossip = _world.Now;
    }

    public void Kill() => EndedAt ??= _world.Now;

    public void Receive(IPeerMessage message, string from) => Run(replica => replica.Receive(message, from));

    public void Propose(ulong number) => Run(replica => replica.Propose(number, BitConverter.GetBytes(number)));

    public void Change(MemberChange change) => Run(replica => replica.ProposeChange(1, change));

    public void Step()
    {
        TimeSpan now = _world.Now;
        if (!_hasJoined && now >= _joinsAt && _settings.JoinsAkkaCluster)
        {
            _hasJoined = true;
            Cluster.Join(this, now);
        }

        if (now >= _nextGossip)
        {
            _nextGossip = now + _world.Draw(50, 700);
            var view = new ClusterView(Cluster.ViewOf(this, now), 1 << 20, _leavesSince is not null);
            Run(replica => replica.SeeCluster(view));
        }

        if (now >= _replica.NextDeadline)
        {
            Run(replica => replica.Tick(now));
        }

        if (_leavesSince is { } since && (View.Readiness.MayStop || now - since >= VoteTimeout))
        {
            Cluster.Leave(this, now);
            EndedAt ??= Cluster.Has(this) ? null : now;
        }
    }

    public override string ToString() =>
        $"{Address} [{(IsRunning ? $"{View.Role} of {View.Identity.ClusterId:x}, {Health}" : StopReason ?? "ended")}]";

    private Replica Open()
    {
        ReplicaRestore restore = Volume.Open(Address, _world.NewBirthId);
        var options = new ReplicaOptions([restore.Identity], TimeSpan.FromMilliseconds(250), id => new RaftOptions
        {
            Id = id,
            HeartbeatInterval = TimeSpan.FromMilliseconds(100),
            ElectionTimeoutMinimum = TimeSpan.FromMilliseconds(400),
            ElectionTimeoutMaximum = TimeSpan.FromMilliseconds(600),
            PreVote = true,
            CheckQuorum = true,
            ConfigurationCodec = new ClusterConfigurationCodec(),
        })
        {
            Discovery = new DiscoveryOptions(_settings.ExpectedVoters, _world.ReplaceAfter),
            Joins = _settings.Joins,
            Epoch = DateTimeOffset.UnixEpoch.AddDays(1),
        };
        return new Replica(options, restore, new SeededRandomSource(_world.NextId()), _world.Now);
    }

    private void Run(Action<Replica> happen)
    {
        if (!IsRunning)
        {
            return;
        }

        _replica.SetTime(_world.Now);
        happen(_replica);
        while (IsRunning && _replica.TakeEffects() is [_, ..] effects)
        {
            Replica replica = _replica;
            foreach (ReplicaEffect effect in effects.ToArray().TakeWhile(_ => IsRunning && replica == _replica))
            {
                Execute(effect);
            }
        }
    }

    private void Execute(ReplicaEffect effect)
    {
        switch (effect)
        {
            case SendEffect send:
                _world.Send(this, send);
                break;
            case AppendEffect append:
                Volume.Append(append);
                _replica.Appended(append.Number);
                break;
            case SaveIdentityEffect save:
                Volume.Identity = save.Identity;
                Volume.IsRemoved = save.IsRemoved;
                _replica.IdentitySaved(save.Identity);
                break;
            case ReadLogEffect { Request: var read }:
                _replica.LogRangeRead(
                    read, Volume.Log.FindAll(e => e.Index >= read.From && e.Index < read.ToExclusive));
                break;
            case ApplyEffect apply:
                _replica.Applied([.. apply.Entries.Select(entry => new AppliedEntry(entry.Index, entry.Term, []))]);
                break;
            case CompleteBatchEffect { Outcome: BatchOutcome.Applied } batch:
                _world.Acknowledged.Add(batch.BatchId);
                break;
            case NoticeEffect notice:
                Notices.Add(notice);
                _world.Note($"{Address}: {notice.Text}");
                break;
            case RejoinEffect rejoin:
                _world.Note($"{Address} rejoins: {rejoin.Reason}");
                _replica = Open();
                break;
            case StopEffect stop:
                _world.Note($"{Address} stops: {stop.Reason}");
                StopReason = stop.Reason;
                Cluster.Leave(this, _world.Now);
                Kill();
                break;
        }
    }
}

/// <summary>The settings of a <see cref="Pod"/>.</summary>
internal sealed record PodSettings
{
    public int ExpectedVoters { get; init; } = 3;

    /// <summary><c>harmony.cluster.join</c>.</summary>
    public bool Joins { get; init; }

    /// <summary>The Akka.Cluster that it joins; null is the deployment's.</summary>
    public AkkaClusterModel? Cluster { get; init; }

    /// <summary>False for a node whose seed nodes never respond.</summary>
    public bool JoinsAkkaCluster { get; init; } = true;
}
