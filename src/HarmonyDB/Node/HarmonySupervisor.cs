using Akka.Actor;
using HarmonyDB.Actors;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Node;

/// <summary>
/// Starts the parts of a node and stops it, never the host process, when one failed for good. No part is restarted in place: a Raft actor with
/// fresh memory could vote twice, a log actor could answer for what it did not flush (A17). A node whose state alone is wrong begins anew: all parts stop, the data folder is closed
/// and opened again, and others are made, as if the process had been started again.
/// </summary>
internal sealed class HarmonySupervisor : ReceiveActor
{
    private NodeParts _parts;
    private readonly NodeLog _log = NodeLog.Of(Context);
    private string _reason = "It was asked to stop.";
    private Exception? _failure;
    private bool _failed;

    // Its parts stop before it does: what one of them fails with while its supervisor is being stopped, Akka.NET tells nobody.
    private bool _isStopping;

    // What was wrong with the state while the node begins anew; else null. No failure of the node: it may be asked to stop meanwhile, and has stopped in good order then.
    private PartFailed? _anewFor;
    private bool _isReopening;

    /// <summary>Creates the actor.</summary>
    public HarmonySupervisor(NodeParts parts)
    {
        _parts = parts;
        Receive<StopNode>(stop => Fail(stop.Reason));
        Receive<StopParts>(_ => Stop());
        Receive<PartFailed>(Failed);
        Receive<Terminated>(terminated =>
        {
            if (_isStopping)
            {
                StopWithoutParts();
            }
            else if (_anewFor is null)
            {
                Fail($"{terminated.ActorRef.Path.Name} stopped: {_failure?.Message ?? "without an error"}");
            }
            else if (!_isReopening && !Context.GetChildren().Any())
            {
                // The news of those who stopped at the same time is in the mailbox by now, before that of the next parts.
                _isReopening = true;
                Rebuild();
            }
        });
        Receive<NodeParts>(parts =>
        {
            (_parts, _anewFor, _isReopening) = (parts, null, false);
            StartParts();
        });
        Receive<Status.Failure>(failure => GiveUp(failure.Cause.GetBaseException()));
    }

    /// <inheritdoc/>
    protected override void PreStart() => StartParts();

    private void StartParts()
    {
        var parts = new PartRefs(
            Context.ActorOf(_parts.Log(), "log"),
            Context.ActorOf(_parts.Storage(), "storage"),
            Context.ActorOf(_parts.Snapshots(), "snapshots"),
            Context.ActorOf(_parts.Client(), "client"),
            Context.ActorOf(_parts.Members(), "members"));
        parts = parts with
        {
            Leases = Context.ActorOf(_parts.Leases(parts.Client), "leases"),
            Housekeeping = Context.ActorOf(_parts.Housekeeping(parts.Client), "housekeeping"),
        };
        IActorRef raft = Context.ActorOf(_parts.Raft(parts), "raft");
        foreach (IActorRef part in new[] { parts.Log, parts.Storage, parts.Snapshots, parts.Client, parts.Members, parts.Leases, parts.Housekeeping, raft })
        {
            Context.Watch(part);
        }

        IActorRef watch = Context.Watch(Context.ActorOf(_parts.Watch(parts.Storage), "watch"));
        if (_parts.Cluster?.Invoke(raft) is { } cluster)
        {
            Context.Watch(Context.ActorOf(cluster, ClusterMembershipActor.Name));
        }

        _parts.Started(parts, watch);
    }

    /// <inheritdoc/>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(exception =>
    {
        _failure ??= exception;
        return Directive.Stop;
    });

    // All children have stopped by now: nobody uses the files any more. One that failed while it was asked to stop has failed all the same.
    /// <inheritdoc/>
    protected override void PostStop() => _parts.Stopped(_failure is not null && !_failed
        ? new NodeStopReason($"A child actor failed while the node was stopping: {_failure.Message}", true, _failure)
        : new NodeStopReason(_reason, _failed, _failure));

    private void Failed(PartFailed failed)
    {
        if (_isStopping || _anewFor is not null)
        {
            return;
        }

        string? obstacle = _failure is null ? _parts.RebuildBlocker(failed.Failure) : "";
        if (obstacle is not null)
        {
            _failure ??= failed.Failure;
            Fail(TextOf(failed) + obstacle);
            return;
        }

        _anewFor = failed;
        _log.Rebuilding(TextOf(failed));
        _parts.Stopping();
        StopAllParts();
    }

    // One that failed while it was stopped may have failed for what another store does not remedy.
    private void Rebuild()
    {
        if (_failure is not null)
        {
            GiveUp(_failure);
            return;
        }

        _parts.Rebuild(_anewFor!.Failure).PipeTo(Self);
    }

    private void GiveUp(Exception failure)
    {
        string reason = TextOf(_anewFor!);
        (_anewFor, _failure) = (null, failure);
        Fail($"{reason} The store could not be rebuilt: {failure.Message}");
    }

    private static string TextOf(PartFailed failed) => $"{failed.Reason}: {failed.Failure.Message}";

    private void Fail(string reason)
    {
        if (!_isStopping && _anewFor is null)
        {
            _failed = true;
            _reason = reason;
            _log.Stops(reason, _failure);
            _parts.Stopping();
            Stop();
        }
    }

    private void Stop()
    {
        _isStopping = true;
        StopAllParts();
        StopWithoutParts();
    }

    private void StopWithoutParts()
    {
        if (!Context.GetChildren().Any())
        {
            Context.Stop(Self);
        }
    }

    private static void StopAllParts()
    {
        foreach (IActorRef part in Context.GetChildren().ToArray())
        {
            Context.Stop(part);
        }
    }
}

/// <summary>How to make the parts of a node, and whom to tell when it has stopped.</summary>
internal sealed record NodeParts(
    Func<Props> Log,
    Func<Props> Storage,
    Func<Props> Snapshots,
    Func<Props> Members,
    Func<Props> Client,
    Func<IActorRef, Props> Leases,
    Func<IActorRef, Props> Housekeeping,
    Func<PartRefs, Props> Raft,
    Func<IActorRef, Props> Watch,
    Action<PartRefs, IActorRef> Started,
    Action<NodeStopReason> Stopped) : INoSerializationVerificationNeeded
{
    /// <summary>Called before the parts are stopped for a failure: what one is busy with for long is to be given up.</summary>
    public Action Stopping { get; init; } = static () => { };

    /// <summary>
    /// Asked before the parts are stopped for a failure: why the node cannot begin anew, as more sentences for its reason to stop; null when it can, and will.
    /// </summary>
    public Func<Exception, string?> RebuildBlocker { get; init; } = _ => "";

    /// <summary>Closes the data folder and opens it again, once all parts have stopped; gives how to make the next ones.</summary>
    public Func<Exception, Task<NodeParts>> Rebuild { get; init; } = Task.FromException<NodeParts>;

    /// <summary>Makes ClusterMembershipActor, given RaftActor; null if the members are listed.</summary>
    public Func<IActorRef, Props>? Cluster { get; init; }
}
