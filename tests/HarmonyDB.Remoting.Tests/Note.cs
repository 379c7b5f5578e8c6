using System.Text;
using Akka.Actor;
using Akka.Serialization;

namespace HarmonyDB.Remoting.Tests;

/// <summary>A message with a serializer of its own.</summary>
public sealed record Note(string Text);

public sealed class NoteSerializer : SerializerWithStringManifest
{
    public const string Unreadable = "unreadable";
    public const string Unwritable = "unwritable";

    public NoteSerializer(ExtendedActorSystem system)
        : base(system)
    {
    }

    public override int Identifier => 5001;

    public override string Manifest(object o) => "note";

    public override byte[] ToBinary(object obj)
    {
        var note = (Note)obj;
        return note.Text == Unwritable
            ? throw new InvalidOperationException("This note cannot be written")
            : Encoding.UTF8.GetBytes(note.Text);
    }

    public override object FromBinary(byte[] bytes, string manifest)
    {
        var text = Encoding.UTF8.GetString(bytes);
        return (manifest, text) is ("note", not Unreadable)
            ? new Note(text)
            : throw new ArgumentException($"This note cannot be read: {manifest} {text}");
    }
}
