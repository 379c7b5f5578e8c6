using System.Buffers;
using System.Collections;
using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using HarmonyDB.Server.Etcd;

namespace HarmonyDB.Server.Json;

/// <summary>Reads a request from JSON, exactly or not at all.</summary>
/// <remarks>
/// Google.Protobuf's parser cannot ignore unknown fields, as etcd's clients expect, without also ignoring unknown enum
/// names. It also rounds numbers to doubles and lets the last of two equal fields win.
/// </remarks>
internal static partial class ProtoJsonReader
{
    // Each of 32 nested transactions takes three levels: its object, its list and the operation.
    private const int MaxDepth = 128;
    private const int MaxQuotedChars = 64;

    /// <summary>Reads one JSON object.</summary>
    /// <exception cref="JsonException">The text is not JSON.</exception>
    /// <exception cref="FormatException">It is not such a message, or its meaning is in doubt.</exception>
    public static IMessage Read(ReadOnlySequence<byte> text, MessageParser parser)
    {
        var json = new Utf8JsonReader(text, new JsonReaderOptions { MaxDepth = MaxDepth });
        json.Read();
        var message = json.TokenType == JsonTokenType.StartObject
            ? ReadMessage(ref json, parser)
            : throw new FormatException("the body must be a JSON object");

        // Throws if anything but white space follows.
        json.Read();
        return message;
    }

    private static IMessage ReadMessage(ref Utf8JsonReader json, MessageParser parser)
    {
        var message = parser.ParseFrom(ByteString.Empty);
        var seen = new List<FieldDescriptor>();
        while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
        {
            var field = FindField(message.Descriptor, Text(ref json));
            json.Read();
            if (field is null)
            {
                json.Skip();
                continue;
            }

            if (seen.Contains(field))
            {
                throw Invalid(field, "is given twice");
            }

            seen.Add(field);
            if (json.TokenType != JsonTokenType.Null)
            {
                ReadField(ref json, message, field);
            }
        }

        if (message is Compare compare)
        {
            ThrowIfOperandIsIgnored(compare);
        }

        return message;
    }

    /// <returns>Null for an unknown field, which a newer client may send.</returns>
    private static FieldDescriptor? FindField(MessageDescriptor type, string name)
    {
        var fields = type.Fields.InDeclarationOrder();
        if (fields.FirstOrDefault(field => field.Name == name || field.JsonName == name) is { } found)
        {
            return found;
        }

        var letters = name.Replace("_", "").Replace("-", "");
        return fields.FirstOrDefault(f => f.JsonName.Equals(letters, StringComparison.OrdinalIgnoreCase)) is { } meant
            ? throw Invalid(meant, $"is misspelled as {Quote(name)}")
            : null;
    }

    private static void ReadField(ref Utf8JsonReader json, IMessage message, FieldDescriptor field)
    {
        if (field.RealContainingOneof?.Accessor.GetCaseFieldDescriptor(message) is { } other)
        {
            throw Invalid(field, $"cannot be given together with {other.Name}");
        }

        if (!field.IsRepeated)
        {
            field.Accessor.SetValue(message, ReadValue(ref json, field));
            return;
        }

        if (json.TokenType != JsonTokenType.StartArray)
        {
            throw Invalid(field, "must be an array");
        }

        var values = (IList)field.Accessor.GetValue(message);
        while (json.Read() && json.TokenType != JsonTokenType.EndArray)
        {
            values.Add(ReadValue(ref json, field));
        }
    }

    private static object ReadValue(ref Utf8JsonReader json, FieldDescriptor field) =>
        (field.FieldType, json.TokenType) switch
        {
            (FieldType.Message, JsonTokenType.StartObject) => ReadMessage(ref json, field.MessageType.Parser),
            (FieldType.Message, _) => throw Invalid(field, "must be an object"),
            (FieldType.Bool, JsonTokenType.True or JsonTokenType.False) => json.GetBoolean(),
            (FieldType.Bool, _) => throw Invalid(field, "must be true or false"),
            (FieldType.String, JsonTokenType.String) => Text(ref json),
            (FieldType.String, _) => throw Invalid(field, "must be a string"),
            (FieldType.Bytes, _) => ReadBytes(ref json, field),
            (FieldType.Enum, _) => ReadEnum(ref json, field),
            (FieldType.Int64, _) => ReadInteger<long>(ref json, field),
            (FieldType.UInt64, _) => ReadInteger<ulong>(ref json, field),
            (FieldType.Int32, _) => ReadInteger<int>(ref json, field),
            (FieldType.UInt32, _) => ReadInteger<uint>(ref json, field),
            _ => throw new NotSupportedException($"{field.FullName} has the type {field.FieldType}."),
        };

    private static ByteString ReadBytes(ref Utf8JsonReader json, FieldDescriptor field)
    {
        try
        {
            return UnsafeByteOperations.UnsafeWrap(json.TokenType == JsonTokenType.String
                ? Convert.FromBase64String(Text(ref json))
                : throw new FormatException());
        }
        catch (FormatException)
        {
            throw Invalid(field, "must be a string in base64");
        }
    }

    private static object ReadEnum(ref Utf8JsonReader json, FieldDescriptor field)
    {
        var type = field.EnumType;
        var text = Scalar(ref json);
        var value = json.TokenType == JsonTokenType.Number
            ? type.FindValueByNumber(ReadInteger<int>(ref json, field))
            : type.Values.FirstOrDefault(value => value.Name == text);
        return value is null
            ? throw Invalid(
                field, $"must be one of {string.Join(", ", type.Values.Select(v => v.Name))}, not {Quote(text)}")
            : Enum.ToObject(type.ClrType, value.Number);
    }

    private static T ReadInteger<T>(ref Utf8JsonReader json, FieldDescriptor field)
        where T : IBinaryInteger<T>, IMinMaxValue<T>
    {
        var text = Scalar(ref json);
        return Number().IsMatch(text)
            && T.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw Invalid(field, $"must be a whole number from {T.MinValue} to {T.MaxValue}, not {Quote(text)}");
    }

    // A comparison reads only the operand of its target, and the default target is VERSION.
    private static void ThrowIfOperandIsIgnored(Compare compare)
    {
        var (operand, isDefault) = compare.TargetUnionCase switch
        {
            Compare.TargetUnionOneofCase.Version => ("VERSION", compare.Version == 0),
            Compare.TargetUnionOneofCase.CreateRevision => ("CREATE", compare.CreateRevision == 0),
            Compare.TargetUnionOneofCase.ModRevision => ("MOD", compare.ModRevision == 0),
            Compare.TargetUnionOneofCase.Lease => ("LEASE", compare.Lease == 0),
            _ => ("VALUE", compare.Value.IsEmpty),
        };
        var target = Compare.Descriptor.Fields[Compare.TargetFieldNumber];
        if (!isDefault && target.EnumType.FindValueByName(operand).Number != (int)compare.Target)
        {
            throw Invalid(target, $"must be {operand} for the operand that is given");
        }
    }

    private static string Scalar(ref Utf8JsonReader json) => json.TokenType == JsonTokenType.String
        ? Text(ref json)
        : Encoding.UTF8.GetString(json.HasValueSequence ? json.ValueSequence.ToArray() : json.ValueSpan);

    private static string Text(ref Utf8JsonReader json)
    {
        try
        {
            return json.GetString()!;
        }
        catch (InvalidOperationException)
        {
            throw new FormatException("a string in the body is not valid Unicode");
        }
    }

    private static string Quote(string text) =>
        $"'{string.Concat(text.EnumerateRunes().Take(MaxQuotedChars))}'";

    private static FormatException Invalid(FieldDescriptor field, string problem) =>
        new($"{field.ContainingType.Name}.{field.Name} {problem}");

    [GeneratedRegex(@"\A-?(0|[1-9][0-9]*)(\.[0-9]*)?([eE][+-]?[0-9]+)?\z")]
    private static partial Regex Number();
}
