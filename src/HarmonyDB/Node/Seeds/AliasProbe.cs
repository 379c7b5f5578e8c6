using Akka.Actor;

namespace HarmonyDB.Node;

/// <summary>Finds out whether an address is another name of this node, also behind a proxy.</summary>
/// <remarks>
/// Akka.Remote drops a message that is addressed to another name than its own, so no actor can respond to it. But it
/// resolves the message's sender first. The probe is the sender of a message that gets no reply. So if the probe is
/// resolved, this node has received its own message.
/// </remarks>
internal sealed class AliasProbe : MinimalActorRef, IDisposable
{
    private readonly Action _recognized;

    public AliasProbe(IActorRefProvider provider, Action recognized)
    {
        Provider = provider;
        _recognized = recognized;
        Path = provider.TempPath().Parent / $"alias-{Guid.NewGuid():N}" / "sender";
        provider.RegisterTempActor(this, Path.Parent);
    }

    public override IActorRefProvider Provider { get; }

    public override ActorPath Path { get; }

    /// <summary>Sends the message. A wildcard that matches nothing causes no dead letter.</summary>
    public void Send(ActorSystem system, Address address) =>
        system.ActorSelection($"{address}/system/harmony-alias-*").Tell("probe", this);

    public override IActorRef GetChild(IReadOnlyList<string> name)
    {
        _recognized();
        return this;
    }

    public void Dispose() => Provider.UnregisterTempActor(Path.Parent);
}
