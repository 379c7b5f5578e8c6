using System.Text;
using Akka.Actor;
using Akka.Persistence.Journal;
using Akka.Serialization;

namespace HarmonyDB.Persistence.Tests;

public sealed record Typed(string Text);

public sealed record Named(string Text);

public sealed record WithRef(IActorRef Actor);

public sealed record Unserializable;

/// <summary>Marks what it has read, and needs the type as its manifest.</summary>
public sealed class TypeManifestSerializer(ExtendedActorSystem system) : Serializer(system)
{
    public override int Identifier => 7001;

    public override bool IncludeManifest => true;

    public override byte[] ToBinary(object obj) => Encoding.UTF8.GetBytes(((Typed)obj).Text);

    public override object FromBinary(byte[] bytes, Type type) =>
        new Typed($"{Encoding.UTF8.GetString(bytes)} as {type.Name}");
}

/// <summary>Needs its own manifests, and the transport information in both directions.</summary>
public sealed class StringManifestSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    public override int Identifier => -7002;

    public override string Manifest(object o) => o is WithRef ? "ref" : "named-ü";

    public override byte[] ToBinary(object obj)
    {
        _ = Serialization.GetCurrentTransportInformation();
        return Encoding.UTF8.GetBytes(obj switch
        {
            Named named => named.Text,
            WithRef reference => Serialization.SerializedActorPath(reference.Actor),
            _ => throw new FormatException("It cannot be serialized."),
        });
    }

    public override object FromBinary(byte[] bytes, string manifest)
    {
        _ = Serialization.GetCurrentTransportInformation();
        string text = Encoding.UTF8.GetString(bytes);
        return manifest == "ref"
            ? new WithRef(system.Provider.ResolveActorRef(text)) : new Named($"{text} as {manifest}");
    }
}

/// <summary>Tags a text with its first letter, and reads it back as its words.</summary>
public sealed class WordsAdapter : IEventAdapter
{
    public const string Settings = """
        event-adapters.words = "HarmonyDB.Persistence.Tests.WordsAdapter, HarmonyDB.Persistence.Tests"
        event-adapter-bindings { "System.String" = words }
        """;

    public string Manifest(object evt) => "v2";

    public object ToJournal(object evt) =>
        evt is "throw" ? throw new FormatException("The adapter failed.") : new Tagged(evt, [$"{evt}"[..1]]);

    public IEventSequence FromJournal(object evt, string manifest) => EventSequence.Create(
        $"{evt}".Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(object (word) => $"{word}/{manifest}"));
}
