using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace HarmonyDB.Testing;

/// <summary>A transport whose outbound connections drop all frames, both ways, while the network is cut.</summary>
internal sealed class PartitionedTransport : Transport
{
    private readonly Transport _inner;
    private readonly TestNetwork _network;
    private int _port;

    private PartitionedTransport(Transport inner, ExtendedActorSystem system)
    {
        _inner = inner;
        System = system;
        Config = inner.Config;
        _network = system.Settings.Setup.Get<TestNetwork>().Value;
    }

    public override string SchemeIdentifier => _inner.SchemeIdentifier;

    public override long MaximumPayloadBytes => _inner.MaximumPayloadBytes;

    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        var (address, listener) = await _inner.Listen().ConfigureAwait(false);
        _port = address.Port ?? 0;
        await _network.Listening.ArriveAsync(_port).ConfigureAwait(false);
        return (address, listener);
    }

    public override bool IsResponsibleFor(Address remote) => _inner.IsResponsibleFor(remote);

    public override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        return IsOpen()
            ? new Connection(await _inner.Associate(remoteAddress).ConfigureAwait(false), _network, IsOpen)
            : throw new InvalidAssociationException("The test has crashed it, or cut the link.");

        bool IsOpen() => _network.Connects(_port, remoteAddress.Port ?? 0);
    }

    public override Task<bool> Shutdown() => _inner.Shutdown();

    /// <summary>Created by Akka.Remote, for <c>akka.remote.adapters</c>.</summary>
    internal sealed class Provider : ITransportAdapterProvider
    {
        public Transport Create(Transport wrappedTransport, ExtendedActorSystem system) =>
            new PartitionedTransport(wrappedTransport, system);
    }

    private sealed class Connection : AssociationHandle, IHandleEventListener
    {
        private readonly AssociationHandle _inner;
        private readonly TestNetwork _network;
        private readonly Func<bool> _isOpen;
        private volatile bool _hasHandshake;

        public Connection(AssociationHandle inner, TestNetwork network, Func<bool> isOpen)
            : base(inner.LocalAddress, inner.RemoteAddress)
        {
            _inner = inner;
            _network = network;
            _isOpen = isOpen;
            ReadHandlerSource.Task.ContinueWith(
                _ => inner.ReadHandlerSource.TrySetResult(this),
                CancellationToken.None,
                TaskContinuationOptions.ExecuteSynchronously,
                TaskScheduler.Default);
        }

        // Akka.Remote would retry a refused write, and delay its shutdown for that.
        public override bool Write(ByteString payload) => !_isOpen() || _inner.Write(payload) || _network.IsClosing;

        [Obsolete("As in the base class.")]
        public override void Disassociate() => _inner.Disassociate();

        public void Notify(IHandleEvent ev)
        {
            if (_hasHandshake && _network.IsClosing)
            {
                return;
            }

            if (ev is not InboundPayload || _isOpen())
            {
                _hasHandshake |= ev is InboundPayload;
                ReadHandlerSource.Task.Result.Notify(ev);
            }
        }
    }
}
