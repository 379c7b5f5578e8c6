using System.Collections;
using System.Text.Json;

namespace HarmonyDB.Collections;

/// <summary>The sorts of JSON values. A renamed member keeps its sort.</summary>
[Flags]
internal enum ValueKinds
{
    None = 0,
    Text = 1,
    Number = 2,
    Boolean = 4,
    List = 8,
    Object = 16,
    Any = Text | Number | Boolean | List | Object,
}

/// <summary>Finds the <see cref="ValueKinds"/> of types and of stored values.</summary>
internal static class ValueKind
{
    /// <summary>The sorts that a type may be stored as.</summary>
    public static ValueKinds Of(Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        return Type.GetTypeCode(type) switch
        {
            _ when type.IsEnum => ValueKinds.Text | ValueKinds.Number,
            TypeCode.Boolean => ValueKinds.Boolean,
            TypeCode.String or TypeCode.Char or TypeCode.DateTime => ValueKinds.Text,
            not TypeCode.Object => ValueKinds.Number,
            _ when type == typeof(byte[]) => ValueKinds.Any,
            _ when Containers.ItemTypeOf(type) is { Name: "KeyValuePair`2" } => ValueKinds.Object | ValueKinds.List,
            _ when type.IsAssignableTo(typeof(IEnumerable)) => ValueKinds.List,
            { } when type == typeof(Guid) || type == typeof(DateTimeOffset) || type == typeof(DateOnly)
                || type == typeof(TimeOnly) || type == typeof(TimeSpan) || type == typeof(Uri) => ValueKinds.Text,

            // A converter can store any other type as it likes.
            _ => ValueKinds.Any,
        };
    }

    /// <summary>The sort of the value that a reader is at; none for null.</summary>
    public static ValueKinds Of(Utf8JsonReader reader) => reader.TokenType switch
    {
        JsonTokenType.String => ValueKinds.Text,
        JsonTokenType.Number => ValueKinds.Number,
        JsonTokenType.True or JsonTokenType.False => ValueKinds.Boolean,
        JsonTokenType.StartArray => ValueKinds.List,
        JsonTokenType.StartObject => OfObject(ref reader),
        _ => ValueKinds.None,
    };

    // Akka.NET's JSON wraps numbers and lists in objects, and preserved references do so with lists.
    private static ValueKinds OfObject(ref Utf8JsonReader reader)
    {
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            switch (reader.GetString())
            {
                case "$":
                    return ValueKinds.Number;
                case "$values":
                    return ValueKinds.List;
                case "$value" or "$ref":
                    return ValueKinds.Any;
                default:
                    reader.Skip();
                    break;
            }
        }

        return ValueKinds.Object;
    }
}
