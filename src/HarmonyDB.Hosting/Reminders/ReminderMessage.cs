using Akka.Actor;
using Akka.Serialization;
using HarmonyDB.Collections;

namespace HarmonyDB.Hosting;

/// <summary>Serializes the message of a reminder, and checks how it would arrive.</summary>
/// <remarks>
/// Storing it in another format would not help: on its way to another node it passes its Akka.NET serializer anyway.
/// </remarks>
internal static class ReminderMessage
{
    /// <summary>Serializes a message, and reads it back.</summary>
    /// <exception cref="NotSupportedException">It cannot be read back, or a difference is refused.</exception>
    public static (int Serializer, string Manifest, byte[] Bytes) Serialize(
        ActorSystem system, object message, Strictness strictness)
    {
        Serializer serializer = system.Serialization.FindSerializerFor(message);
        string manifest = Serialization.ManifestFor(serializer, message);
        byte[] bytes;
        List<Difference> differences = [];
        try
        {
            bytes = system.Serialization.Serialize(message);
            object copy = system.Serialization.Deserialize(bytes, serializer.Identifier, manifest);

            // What the application's own serializer leaves out is its choice.
            if (serializer is NewtonSoftJsonSerializer)
            {
                // Fills the copy's caches, as the original's were filled.
                system.Serialization.Serialize(copy);
                differences = CopyComparer.Compare(new MessageLayout(system), message, copy);
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new NotSupportedException(
                $"{serializer.GetType().Name} cannot write and read the message {message.GetType()}: {e.Message} Give "
                + "each type one public constructor and settable properties, or bind another Akka.NET serializer.",
                e);
        }

        strictness.Check(message.GetType(), differences);
        return (serializer.Identifier, manifest, bytes);
    }
}
