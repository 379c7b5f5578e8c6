using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Serialization;
using Akka.Util;

namespace HarmonyDB.Persistence.Sql;

/// <summary>
/// Gives rows their serializer's id. Old plugins stored only a type, which the application's bindings decide. The
/// bytes stay as they are. Thread-safe.
/// </summary>
/// <param name="application">Has the types and their bindings.</param>
/// <param name="assumed">The id that the user has given for all such rows; null if none.</param>
internal sealed class RowSerializers(Application application, int? assumed = null) : IAsyncDisposable
{
    private readonly Lazy<ActorSystem> _system = new(application.StartSerializers);
    private readonly ConcurrentDictionary<(string Plugin, string Type), (int Id, string Manifest)> _found = [];

    /// <summary>A system with the application's serializers, which starts at the first use.</summary>
    public ActorSystem System => _system.Value;

    /// <summary>A row's payload as HarmonyDB stores it.</summary>
    /// <exception cref="MoveException">It has no serializer id, and the application cannot read it.</exception>
    public StoredPayload PayloadOf(SqlPlugin plugin, int? serializerId, string? manifest, byte[]? bytes)
    {
        if ((serializerId ?? assumed) is { } given)
        {
            return new StoredPayload(given, manifest ?? "", bytes);
        }

        (int id, string type) = _found.GetOrAdd((plugin.Path, manifest ?? ""), key => Find(plugin, key.Type, bytes));
        return new StoredPayload(id, type, bytes);
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _system.IsValueCreated ? new(_system.Value.Terminate()) : default;

    // Reads the first row of the type, as HarmonyDB's plugins will.
    private (int Id, string Manifest) Find(SqlPlugin plugin, string typeName, byte[]? bytes)
    {
        try
        {
            Type type = Type.GetType(typeName, throwOnError: true)!;
            Serialization serialization = _system.Value.Serialization;
            int id = serialization.FindSerializerForType(type, plugin.Section.GetString("serializer")).Identifier;
            serialization.Deserialize(bytes ?? [], id, type.TypeQualifiedName());
            return (id, type.TypeQualifiedName());
        }
        catch (Exception e) when (e is not MoveException)
        {
            throw new MoveException(
                $"Rows of the type '{typeName}' in {plugin.Path} have no serializer id, and this program cannot read "
                + "them. Add the type and its serializer, or fill in their ids. If one serializer wrote them all, add "
                + "--serializer-id N, which is 1 for Akka.NET's JSON.",
                e);
        }
    }
}
