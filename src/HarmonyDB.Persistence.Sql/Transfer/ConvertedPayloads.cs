using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;

namespace HarmonyDB.Persistence.Sql;

/// <summary>Converts payloads on the way back, so that Akka.NET's serializers alone read them. Thread-safe.</summary>
/// <param name="system">Gives a system with the application's serializers.</param>
internal sealed class ConvertedPayloads(Func<ActorSystem> system)
{
    private PayloadCodec Codec => PayloadCodec.Of(system());

    /// <summary>The payload for a row.</summary>
    /// <param name="stored">The payload in HarmonyDB.</param>
    /// <param name="owner">The persistence id, for the message.</param>
    /// <exception cref="MoveException">The application could not read it from SQL.</exception>
    public StoredPayload ForSql(StoredPayload stored, string owner)
    {
        if (!SerializerIds.IsJson(stored.SerializerId))
        {
            return stored;
        }

        try
        {
            return Convert(stored);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // What Akka.NET's JSON has written is no worse in SQL than it was before HarmonyDB.
            if (stored.SerializerId == SerializerIds.AkkaJson || HasOwnSerializers())
            {
                return stored;
            }

            throw new MoveException(
                $"Akka.NET's JSON cannot hold an event or a snapshot of '{owner}': {e.Message} To keep such ones as "
                + "they are, let the application read HarmonyDB's JSON: keep the package HarmonyDB.Persistence, and "
                + "call akka.AddHocon(HarmonyPersistence.DefaultConfiguration(), HoconAddMode.Append).",
                e);
        }
    }

    /// <summary>Whether a row has a converted payload with the same data as a stored one.</summary>
    public bool IsConversion(StoredPayload row, StoredPayload stored)
    {
        try
        {
            return SerializerIds.IsJson(stored.SerializerId) && Codec.AreEqual(Read(stored), ReadAsSql(row));
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return false;
        }
    }

    private StoredPayload Convert(StoredPayload stored)
    {
        // Unchanged bytes also keep the addresses of actors, which this system cannot resolve.
        StoredPayload relabeled = stored with { SerializerId = SerializerIds.AkkaJson };
        if (SerializerIds.NamesTypes(stored.SerializerId) && IsConversion(relabeled, stored))
        {
            return relabeled;
        }

        (int id, string manifest, byte[] bytes) =
            Codec.Write(Read(stored), serializerName: null, mayUseNewForms: false, WritePolicy.Default);
        return stored with { SerializerId = id, SerializerManifest = manifest, Bytes = bytes };
    }

    // Akka.NET's reader keeps the instant of a local time, which must not depend on the zone in which the move runs.
    private object Read(StoredPayload stored)
    {
        using LocalTimeConverter.ReadScope scope = LocalTimeConverter.Read(instants: true);
        return Codec.Read(stored.SerializerId, stored.SerializerManifest, stored.Bytes);
    }

    private object ReadAsSql(StoredPayload row) =>
        system().Serialization.Deserialize(row.Bytes.ToArray(), row.SerializerId, row.SerializerManifest);

    private bool HasOwnSerializers() => system().Settings.Config.HasPath("akka.actor.serializers.harmony-json");
}
