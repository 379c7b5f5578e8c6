using System.Runtime.Serialization;
using System.Text;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;

namespace HarmonyDB.Remoting;

/// <summary>
/// Akka.Remote's serializer for primitives, with the same bytes on the wire, but only for strings. The nodes of an
/// Akka.Cluster exchange those, since a node of any release can read them.
/// </summary>
internal sealed class StringSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    private const string ShortManifest = "S";

    /// <summary>Called by Akka.NET in place of a serializer that has settings.</summary>
    public StringSerializer(ExtendedActorSystem system, Config settings)
        : this(system)
    {
    }

    public override int Identifier => 17;

    public override string Manifest(object o) => ShortManifest;

    public override byte[] ToBinary(object obj) => obj is string text
        ? Encoding.UTF8.GetBytes(text)
        : throw new SerializationException($"{obj.GetType().Name} is not part of HarmonyDB's peer protocol.");

    // The longer manifest is that of use-legacy-behavior.
    public override object FromBinary(byte[] bytes, string manifest) =>
        manifest is ShortManifest or "System.String, System.Private.CoreLib"
            ? Encoding.UTF8.GetString(bytes)
            : throw new SerializationException("The message is not part of HarmonyDB's peer protocol.");
}
