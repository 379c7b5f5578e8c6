using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Serialization;
using HarmonyDB.Client;
using HarmonyDB.Collections;

namespace HarmonyDB.Hosting;

/// <summary>What a serializer has made of an event, a snapshot or a reminder's message.</summary>
internal readonly record struct Payload(int SerializerId, string Manifest, byte[] Bytes);

/// <summary>
/// Serializes events, snapshots and the messages of reminders, so that each reads back equal or is refused.
/// Thread-safe.
/// </summary>
/// <remarks>
/// A serializer that the application has bound is used as it is. In place of Akka.NET's default one, a value gets the
/// first form that holds it: plain JSON, typed JSON, or Akka.NET's own JSON.
/// </remarks>
internal sealed class PayloadCodec
{
    private static readonly ConditionalWeakTable<ActorSystem, PayloadCodec> Instances = [];

    private readonly ExtendedActorSystem _system;
    private readonly ConcurrentDictionary<Type, Route?> _routes = new();
    private readonly ConditionalWeakTable<NewtonSoftJsonSerializer, JsonForms> _forms = [];

    private PayloadCodec(ExtendedActorSystem system) => _system = system;

    private JsonForms? Stored => field ??= FindJson() is { } json ? FormsOf(json) : null;

    public static PayloadCodec Of(ActorSystem system) =>
        Instances.GetValue(system, static system => new((ExtendedActorSystem)system));

    /// <summary>Serializes a value, and makes sure that it reads back.</summary>
    /// <param name="value">The value.</param>
    /// <param name="serializerName">The serializer for types without a binding; null for that of <c>object</c>.</param>
    /// <param name="mayUseNewForms">False if Akka.NET's serializers alone must be able to read it.</param>
    /// <param name="policy">Judges the differences in Akka.NET's JSON. The new forms allow none.</param>
    /// <exception cref="NotSupportedException">It would not read back equal.</exception>
    public Payload Write(object value, string? serializerName, bool mayUseNewForms, WritePolicy policy) =>
        Serialization.WithTransport(
            _system,
            (Codec: this, Value: value, Name: serializerName, MayUseNewForms: mayUseNewForms, Policy: policy),
            static call => call.Codec.WriteWithTransport(call.Value, call.Name, call.MayUseNewForms, call.Policy));

    /// <summary>Checks a value that Akka.NET serializes by itself, to send it or as a part of another one.</summary>
    /// <exception cref="NotSupportedException">Its JSON would not read back equal.</exception>
    public void CheckAkkas(object value, WritePolicy policy) => Serialization.WithTransport(_system, () =>
    {
        Serializer serializer = _system.Serialization.FindSerializerFor(value);
        if (serializer.GetType() == typeof(NewtonSoftJsonSerializer))
        {
            FormsOf((NewtonSoftJsonSerializer)serializer).CheckAkkas(value, policy);
        }

        return true;
    });

    /// <summary>Deserializes what any release has stored.</summary>
    public object Read(int serializerId, string manifest, ReadOnlyMemory<byte> bytes)
    {
        if (serializerId == SerializerIds.PlainJson)
        {
            return PlainReaders.Of(manifest).Read(bytes.Span);
        }

        if (SerializerIds.NamesTypes(serializerId) && Stored is { } forms && (manifest is "" || HasType(bytes.Span)))
        {
            return (serializerId == SerializerIds.TypedJson ? forms.Typed : forms.Compatible).Read(bytes.Span)!;
        }

        return serializerId == SerializerIds.TypedJson
            ? throw new SerializationException("The payload needs Akka.NET's serializer \"json\", which is not set up.")
            : _system.Serialization.Deserialize(ArrayOf(bytes), serializerId, manifest);
    }

    /// <summary>Whether two values have equal fields, apart from the ignored ones.</summary>
    public bool AreEqual(object? value, object? copy) => Stored!.Compare(value, copy) is [];

    // Old SQL plugins stored a type as the manifest. Akka.NET's serializer needs it only for JSON that names none.
    private static bool HasType(ReadOnlySpan<byte> json) =>
        json[..Math.Min(json.Length, 32)].IndexOf("\"$type\""u8) >= 0;

    // Only inflated bytes fill an array of their own. ToArray would clear the new one first.
    private static byte[] ArrayOf(ReadOnlyMemory<byte> bytes)
    {
        if (MemoryMarshal.TryGetArray(bytes, out ArraySegment<byte> segment) && segment.Array?.Length == segment.Count)
        {
            return segment.Array;
        }

        byte[] copy = GC.AllocateUninitializedArray<byte>(bytes.Length);
        bytes.CopyTo(copy);
        return copy;
    }

    private Payload WriteWithTransport(object value, string? serializerName, bool mayUseNewForms, WritePolicy policy)
    {
        Serializer serializer = _system.Serialization.FindSerializerFor(value, serializerName);
        if (serializer.GetType() != typeof(NewtonSoftJsonSerializer))
        {
            string manifest = Serialization.ManifestFor(serializer, value) ?? "";
            return new(serializer.Identifier, manifest, serializer.ToBinary(value));
        }

        var json = (NewtonSoftJsonSerializer)serializer;
        Route? route = mayUseNewForms && serializerName is null
            ? _routes.GetOrAdd(value.GetType(), static (type, s) => s.Item1.RouteOf(type, s.json), (this, json))
            : null;
        return route is null ? FormsOf(json).WriteCompatible(value, policy) : route.Forms.WriteNew(value, route.Plain);
    }

    private JsonForms FormsOf(NewtonSoftJsonSerializer json) => _forms.GetValue(json, key => new(_system, key));

    // Null if the application has chosen Akka.NET's JSON for the type.
    private Route? RouteOf(Type type, NewtonSoftJsonSerializer json)
    {
        // A binder of the application may be its list of allowed types, which must see every name.
        if (json.Settings.SerializationBinder is not null || json != FindJson())
        {
            return null;
        }

        IEnumerable<Type?> bound = _system.Settings.Config.GetConfig("akka.actor.serialization-bindings")
            .AsEnumerable().Select(binding => Type.GetType(binding.Key));
        if (bound.Any(each => each != typeof(object) && type.IsAssignableTo(each)))
        {
            return null;
        }

        JsonForms forms = FormsOf(json);
        var plain = PlainType.Of(type);
        return new Route(forms, plain?.WrittenTypes.Any(forms.Typed.HasOwnConverter) is false ? plain : null);
    }

    // It is found by its name, since another serializer may have become the default.
    private NewtonSoftJsonSerializer? FindJson() =>
        _system.Serialization.FindSerializerForType(typeof(PayloadCodec), "json") as NewtonSoftJsonSerializer;

    /// <param name="Forms">The forms of the type's serializer.</param>
    /// <param name="Plain">Null if the type is not stored as plain JSON.</param>
    private sealed record Route(JsonForms Forms, PlainType? Plain);
}
