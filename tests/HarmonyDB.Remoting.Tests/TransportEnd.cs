using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;
using HarmonyDB.Configuration;
using HarmonyDB.Remoting.Sockets;
using Xunit;

namespace HarmonyDB.Remoting.Tests;

/// <summary>A socket transport without Akka.Remote above it. It queues the events of all its connections.</summary>
internal sealed class TransportEnd : IAssociationEventListener, IHandleEventListener, IAsyncDisposable
{
    private readonly BlockingCollection<IHandleEvent> _events = [];
    private readonly SocketTransport _transport;

    public TransportEnd(ActorSystem system, string tcp = "")
    {
        _transport = new SocketTransport(system, HarmonyConfig.Parse($"port = 0\n{tcp}")
            .WithFallback(system.Settings.Config.GetConfig(HarmonyConfig.Tcp)));
        (Address, var ready) = _transport.Listen().Result;
        ready.SetResult(this);
    }

    public Address Address { get; }

    /// <summary>While it is reset, connections stop reading after one frame.</summary>
    public ManualResetEventSlim Reads { get; } = new(true);

    public AssociationHandle Connect(Address peer, bool listens = true)
    {
        AssociationHandle handle = _transport.Associate(peer).GetAwaiter().GetResult();
        if (listens)
        {
            handle.ReadHandlerSource.SetResult(this);
        }

        return handle;
    }

    /// <summary>The next frame; null if a connection has ended.</summary>
    public ByteString? Next()
    {
        Assert.True(_events.TryTake(out IHandleEvent? next, RemoteSystem.WaitLimit));
        return (next as InboundPayload)?.Payload;
    }

    public void Notify(IAssociationEvent ev) => ((InboundAssociation)ev).Association.ReadHandlerSource.SetResult(this);

    public void Notify(IHandleEvent ev)
    {
        _events.Add(ev);
        Reads.Wait();
    }

    public async ValueTask DisposeAsync()
    {
        Reads.Set();
        Assert.True(await _transport.Shutdown());
    }
}
