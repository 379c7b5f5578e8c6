using Akka.Actor;
using Akka.Serialization;
using HarmonyDB.Client;
using HarmonyDB.Hosting;

namespace HarmonyDB.Persistence;

/// <summary>
/// Lets Akka.NET read HarmonyDB's forms of JSON by their ids, as another journal with copied events does. The plugins
/// do not need it. No type is bound to it, since the form depends on the value.
/// </summary>
internal abstract class StoredJsonSerializer(ExtendedActorSystem actors) : SerializerWithStringManifest(actors)
{
    public override object FromBinary(byte[] bytes, string manifest) =>
        PayloadCodec.Of(system).Read(Identifier, manifest ?? "", bytes);

    public override string Manifest(object o) => throw OnlyReads();

    public override byte[] ToBinary(object obj) => throw OnlyReads();

    private static NotSupportedException OnlyReads() =>
        new("HarmonyDB's serializers only read. Remove the binding: its plugins choose them by themselves.");
}

/// <inheritdoc/>
internal sealed class PlainJsonSerializer(ExtendedActorSystem actors) : StoredJsonSerializer(actors)
{
    public override int Identifier => SerializerIds.PlainJson;
}

/// <inheritdoc/>
internal sealed class TypedJsonSerializer(ExtendedActorSystem actors) : StoredJsonSerializer(actors)
{
    public override int Identifier => SerializerIds.TypedJson;
}
