using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Remote.Serialization;
using Akka.Serialization;

namespace HarmonyDB.Remoting;

/// <summary>
/// Akka.Remote's envelope for messages sent by path, with the same bytes on the wire. It ignores the manifest, which
/// Akka.NET would resolve as a type name, and rejects nested envelopes, which could overflow the stack.
/// </summary>
internal sealed class SelectionSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    [ThreadStatic]
    private static bool _isInsideEnvelope;

    private readonly MessageContainerSerializer _envelopes = new(system);

    public override int Identifier => _envelopes.Identifier;

    public override string Manifest(object o) => "";

    public override byte[] ToBinary(object obj) => _envelopes.ToBinary(obj);

    public override object FromBinary(byte[] bytes, string manifest)
    {
        if (_isInsideEnvelope)
        {
            throw new SerializationException("Nested envelopes are not part of HarmonyDB's peer protocol.");
        }

        _isInsideEnvelope = true;
        try
        {
            return _envelopes.FromBinary(bytes, typeof(ActorSelectionMessage));
        }
        finally
        {
            _isInsideEnvelope = false;
        }
    }
}
