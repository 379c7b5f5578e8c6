using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote;
using Akka.TestKit;
using Akka.TestKit.Configs;
using Akka.TestKit.TestActors;
using Akka.TestKit.Xunit2;
using Google.Protobuf;
using HarmonyDB.Configuration;
using HarmonyDB.Messages;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.Actors;

/// <summary>
/// When two systems connect to each other at the same moment, Akka.Remote can forget a connection that it has opened.
/// That stays open, has heartbeats, and carries nothing. Here a socket of the test's plays it, between two systems that
/// are configured as nodes are.
/// </summary>
[Trait("Speed", "Slow")]
public sealed class AbandonedConnectionTests : TestKit
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(20);

    public AbandonedConnectionTests()
        : base(Node(), "harmony")
    {
    }

    // Of Akka.Remote's WireFormats.proto.
    private enum Command
    {
        Associate = 1,
        Heartbeat = 3,
    }

    [Fact]
    public async Task A5_PeerHasAbandonedAConnectionToThisNode_ItsAnswersAreStillHeard()
    {
        var peer = (ExtendedActorSystem)ActorSystem.Create("harmony", Node());
        peer.ActorOf(SimpleEchoActor.Props(), "echo");
        ActorSelection echo = Sys.ActorSelection($"{peer.Provider.DefaultAddress}/user/echo");
        echo.Tell(new ForwardedBatch(1, 1, default), TestActor);
        await ExpectMsgAsync<ForwardedBatch>(Limit);

        // Remoting takes the new connection beside the one that the peer writes to, or in its place.
        TestProbe taken = CreateTestProbe();
        Sys.EventStream.Subscribe(taken, typeof(AssociatedEvent));
        peer.EventStream.Subscribe(taken, typeof(DisassociatedEvent));
        using var abandoned = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await abandoned.ConnectAsync(
            IPAddress.Loopback, ((ExtendedActorSystem)Sys).Provider.DefaultAddress.Port!.Value);
        abandoned.Send(Frame(Command.Associate, HandshakeOf(peer)));
        AssociationEvent connection = await taken.ExpectMsgAsync<AssociationEvent>(Limit);
        Assert.Contains(peer.Provider.DefaultAddress, (Address[])[connection.LocalAddress, connection.RemoteAddress]);

        await Poll.UntilAsync("the peer is heard", () =>
        {
            // It fails once the node has closed the connection, as it should.
            abandoned.Send(Frame(Command.Heartbeat, ByteString.Empty), SocketFlags.None, out _);
            echo.Tell(new ForwardedBatch(1, 2, default), TestActor);
            return HasMessages;
        });
        Shutdown(peer, Limit);
    }

    private static Config Node() => HarmonyConfig.ForActorSystem(ConfigurationFactory.ParseString($$"""
        akka { loglevel = OFF, stdout-loglevel = OFF }
        harmony {
          name = n1
          data-dir = unused
          cluster.members = [{ name = n1, raft-address = "127.0.0.1:{{FreePorts.Take(1)[0]}}" }]
        }
        """)).WithFallback(TestConfigs.DefaultConfig);

    private static ByteString HandshakeOf(ExtendedActorSystem system)
    {
        Address address = system.Provider.DefaultAddress;
        ByteString origin = Encode(output =>
        {
            Write(output, 1, ByteString.CopyFromUtf8(address.System));
            Write(output, 2, ByteString.CopyFromUtf8(address.Host));
            output.WriteTag(3, WireFormat.WireType.Varint);
            output.WriteInt32(address.Port!.Value);
            Write(output, 4, ByteString.CopyFromUtf8("tcp"));
        });
        return Encode(output =>
        {
            Write(output, 1, origin);
            output.WriteTag(2, WireFormat.WireType.Fixed64);
            output.WriteSFixed64(AddressUidExtension.Uid(system));
        });
    }

    private static byte[] Frame(Command command, ByteString handshake)
    {
        ByteString instruction = Encode(output =>
        {
            output.WriteTag(1, WireFormat.WireType.Varint);
            output.WriteEnum((int)command);
            Write(output, 2, handshake);
        });
        byte[] frame = [.. new byte[sizeof(int)], .. Encode(output => Write(output, 2, instruction))];
        BinaryPrimitives.WriteInt32LittleEndian(frame, frame.Length - sizeof(int));
        return frame;
    }

    private static void Write(CodedOutputStream output, int field, ByteString bytes)
    {
        output.WriteTag(field, WireFormat.WireType.LengthDelimited);
        output.WriteBytes(bytes);
    }

    private static ByteString Encode(Action<CodedOutputStream> write)
    {
        using var bytes = new MemoryStream();
        using (var output = new CodedOutputStream(bytes, leaveOpen: true))
        {
            write(output);
        }

        return ByteString.CopyFrom(bytes.ToArray());
    }
}
