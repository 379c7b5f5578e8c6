using System.Collections;
using System.Reflection;
using System.Runtime.Serialization;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Akka.Util;
using HarmonyDB.Collections;

namespace HarmonyDB.Hosting;

/// <summary>A type whose values are written as plain JSON. Thread-safe.</summary>
internal sealed class PlainType
{
    private PlainType(Shape shape)
    {
        Shape = shape;
        Manifest = TypeNames.Of(shape.Type);
        HasOwnConverter = shape.Reachable.Any(each =>
            each.HasOwnConverter || each.Members.Any(member => member.Property.CustomConverter is not null));
        LeavesOutSettable = shape.Reachable.Any(each => each.Members.Any(IsIgnoredButSettable));
    }

    public Shape Shape { get; }

    public string Manifest { get; }

    /// <summary>Whether the program has a converter for a part of it, which may be meant for its web API.</summary>
    public bool HasOwnConverter { get; }

    /// <summary>Whether only System.Text.Json ignores one of its members, which Akka.NET's JSON stores.</summary>
    public bool LeavesOutSettable { get; }

    /// <summary>The declared types of the value and of all that is written inside it.</summary>
    public IEnumerable<Type> WrittenTypes => Shape.Reachable.SelectMany(each =>
        each.Members.Select(member => member.Property.PropertyType).Append(each.Type));

    /// <summary>Null if the type needs more than plain JSON, or if no manifest can name it.</summary>
    public static PlainType? Of(Type type)
    {
        try
        {
            Shape shape = PlainReaders.ShapeOf(type);
            return shape.Reachable.All(IsPlain) && PlainReaders.Of(TypeNames.Of(type)) == shape.Reader
                ? new(shape)
                : null;
        }
        catch (Exception e) when (e is NotSupportedException or InvalidOperationException or ArgumentException
            or SerializationException)
        {
            return null;
        }
    }

    public byte[] Write(object value) => JsonSerializer.SerializeToUtf8Bytes(value, Shape.Contract);

    private static bool IsPlain(Shape shape)
    {
        Type type = shape.Type;
        if (type == typeof(object) || type.IsAssignableTo(typeof(ISurrogated)) || type.IsAssignableTo(typeof(Type)))
        {
            return false;
        }

        bool isCollection = type.IsAssignableTo(typeof(IEnumerable));
        if (shape.Kind == JsonTypeInfoKind.None || (isCollection && TypeFields.IsFramework(type)))
        {
            return true;
        }

        if (type.IsAbstract && shape.Contract.PolymorphismOptions is null)
        {
            return false;
        }

        return !type.IsAssignableTo(typeof(ISerializable)) && shape.State.Uninitialized is []
            && !TypeFields.MembersOf(type).Append(type).Any(IsForAkkaJson);
    }

    // Akka.NET's JSON obeys these attributes, and System.Text.Json does not.
    private static bool IsForAkkaJson(MemberInfo member) => member.GetCustomAttributes().Any(attribute =>
        attribute is NonSerializedAttribute
        || attribute.GetType().Namespace is "Newtonsoft.Json" or "System.Runtime.Serialization");

    private static bool IsIgnoredButSettable(ShapeMember member) =>
        Contracts.IsIgnored(member.Property.AttributeProvider) && member.Property.AttributeProvider switch
        {
            PropertyInfo property => property.CanWrite || member.Property.AssociatedParameter is not null,
            _ => true,
        };
}
