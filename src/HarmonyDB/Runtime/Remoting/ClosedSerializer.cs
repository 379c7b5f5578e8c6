using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;

namespace HarmonyDB.Remoting;

/// <summary>
/// Replaces Akka.NET's serializers in a node's own ActorSystem. Their identifiers are then unknown, so remoting drops
/// their messages before it looks at a type name.
/// </summary>
internal sealed class ClosedSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    /// <summary>Called by Akka.NET in place of a serializer that has settings.</summary>
    public ClosedSerializer(ExtendedActorSystem system, Config settings)
        : this(system)
    {
    }

    public override int Identifier => 4054;

    public override string Manifest(object o) => "";

    public override byte[] ToBinary(object obj) =>
        throw new SerializationException($"{obj.GetType().Name} is not part of HarmonyDB's peer protocol.");

    public override object FromBinary(byte[] bytes, string manifest) =>
        throw new SerializationException("The message is not part of HarmonyDB's peer protocol.");
}
