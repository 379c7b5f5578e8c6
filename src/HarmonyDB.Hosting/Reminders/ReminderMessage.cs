using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Collections;

namespace HarmonyDB.Hosting;

/// <summary>Serializes the message of a reminder, and checks how it would arrive.</summary>
/// <remarks>On its way to another node it passes its Akka.NET serializer, so it must survive that one too.</remarks>
internal static class ReminderMessage
{
    /// <summary>Serializes a message before it returns, and reads it back.</summary>
    /// <exception cref="NotSupportedException">It cannot be read back, or a difference is refused.</exception>
    public static async ValueTask<Payload> SerializeAsync(
        ActorSystem system, object message, WritePolicy policy, CancellationToken cancellationToken)
    {
        var codec = PayloadCodec.Of(system);
        Payload sent = AsSent(codec, message, policy);
        if (sent.SerializerId != SerializerIds.AkkaJson || policy.Forms.AreNew is false)
        {
            return sent;
        }

        Payload stored;
        try
        {
            stored = codec.Write(message, null, mayUseNewForms: true, policy);
        }
        catch (NotSupportedException) when (!policy.IsStrict)
        {
            // The policy has accepted the difference.
            return sent;
        }

        return await policy.Forms.AreNewAsync(cancellationToken).ConfigureAwait(false) ? stored : sent;
    }

    private static Payload AsSent(PayloadCodec codec, object message, WritePolicy policy)
    {
        try
        {
            Payload sent = codec.Write(message, null, mayUseNewForms: false, policy);

            // It is the copy that is sent, in which a collection expression has become a list.
            codec.CheckAkkas(codec.Read(sent.SerializerId, sent.Manifest, sent.Bytes), policy);
            return sent;
        }
        catch (Exception e) when (e is not (NotSupportedException or OutOfMemoryException))
        {
            throw new NotSupportedException(
                $"The serializer of the message {message.GetType()} cannot write and read it: {e.Message}", e);
        }
    }
}
