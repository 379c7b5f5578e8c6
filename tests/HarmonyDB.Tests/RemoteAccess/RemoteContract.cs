using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.RemoteAccess;

namespace HarmonyDB.Tests.RemoteAccess;

/// <summary>Describes what nodes without data and members exchange in this build, one fact a line.</summary>
internal static class RemoteContract
{
    private static readonly RemoteMethod[] Methods =
    [
        .. typeof(RemoteMethods).GetProperties().Select(property => property.GetValue(null)).OfType<RemoteMethod>(),
    ];

    private static readonly Type[] WireTypes =
    [
        typeof(ClientFrames), typeof(MemberFrames), typeof(RangeRead), typeof(ScanRead), typeof(WatchRead),
        typeof(KeyPage), typeof(WatchPage),
    ];

    /// <summary>The calls, the numbers of enum values and protobuf fields, and the exceptions.</summary>
    public static IEnumerable<string> Facts() => Methods
        .SelectMany(method => method.GetType().GenericTypeArguments.SelectMany(type => Facts(type, []))
            .Prepend($"call {method.Name} idempotent={method.IsIdempotent} leader={method.NeedsLeader}"))
        .Concat(WireTypes.SelectMany(type => Facts(type, [])))
        .Concat(Failures())
        .Distinct()
        .Order(StringComparer.Ordinal);

    /// <summary>Each call's request and response as they are sent, with a value in every member.</summary>
    public static IEnumerable<string> Samples() =>
        from method in Methods
        from part in (string[])["request", "response"]
        let type = TypeOf(method, part)
        where !type.IsAssignableTo(typeof(IMessage))
        select $"{part} {method.Name} {Resend(type, Sample(type, method.Name).ToJsonString())}";

    /// <summary>The type of a call's <c>request</c> or <c>response</c>.</summary>
    public static Type TypeOf(RemoteMethod method, string part) =>
        method.GetType().GenericTypeArguments[part == "request" ? 0 : 1];

    /// <summary>Decodes JSON as a node does, sends the result as a new node does, and encodes that as JSON.</summary>
    public static string Resend(Type type, string json) => (string)typeof(RemoteContract)
        .GetMethod(nameof(ResendAs), BindingFlags.NonPublic | BindingFlags.Static)!
        .MakeGenericMethod(type)
        .Invoke(null, [json])!;

    private static string ResendAs<T>(string json)
    {
        T decoded = JsonSerializer.Deserialize<T>(json, RemoteMethod.Json)!;
        return JsonSerializer.Serialize(RemoteMethod.Decode<T>(new(RemoteMethod.Encode(decoded))), RemoteMethod.Json);
    }

    private static IEnumerable<string> Failures()
    {
        IEnumerable<Type> exceptions = typeof(HarmonyException).Assembly.GetExportedTypes()
            .Concat(typeof(HarmonyDb).Assembly.GetExportedTypes())
            .Where(type => type.IsSubclassOf(typeof(HarmonyException)));
        foreach (Type type in exceptions)
        {
            HarmonyException received = RemoteFailures.FromWire(new() { Kind = type.Name, Detail = 1 }, true);
            if (received is ServerFailedException)
            {
                continue;
            }

            RemoteFailure sent = RemoteFailures.ToWire(received);
            yield return $"failure {type.Name} is {received.GetType().FullName} "
                + $"sent-as={sent.Kind} detail={sent.Detail}";
            foreach (string fact in type.GetProperty("Reason") is { PropertyType: { IsEnum: true } reason }
                ? Facts(reason, [])
                : [])
            {
                yield return fact;
            }
        }
    }

    private static IEnumerable<string> Facts(Type type, HashSet<Type> seen)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (!seen.Add(type))
        {
            return [];
        }

        if (type.IsEnum)
        {
            return Enum.GetNames(type).Select(name => $"enum {type.Name}.{name} {Enum.Parse(type, name):D}");
        }

        if (type.IsAssignableTo(typeof(IMessage)))
        {
            return ((IMessage)Activator.CreateInstance(type)!).Descriptor.Fields.InFieldNumberOrder()
                .SelectMany(field => Facts(field, seen));
        }

        JsonTypeInfo info = JsonSerializerOptions.Default.GetTypeInfo(type);
        return info.ElementType is { } element
            ? Facts(element, seen)
            : Members(info).SelectMany(member => Facts(member.PropertyType, seen));
    }

    private static IEnumerable<string> Facts(FieldDescriptor field, HashSet<Type> seen)
    {
        Type? inner = field.FieldType switch
        {
            FieldType.Message => field.MessageType.ClrType,
            FieldType.Enum => field.EnumType.ClrType,
            _ => null,
        };
        string kind = (inner?.Name ?? $"{field.FieldType}") + (field.IsRepeated ? "[]" : "");
        string fact = $"field {field.FullName} {field.FieldNumber} {kind}";
        return inner is null ? [fact] : Facts(inner, seen).Prepend(fact);
    }

    // A request's memory budget and progress signal stay in the caller's process.
    private static IEnumerable<JsonPropertyInfo> Members(JsonTypeInfo info) => info.Properties
        .Where(member => member.Get is not null && (member.Set is not null || member.AssociatedParameter is not null))
        .Where(member => member.PropertyType != typeof(AnswerShare) && member.PropertyType != typeof(WatchProgress));

    // No value is a default, so a member that is dropped on the way shows.
    private static JsonNode Sample(Type type, string name)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        JsonTypeInfo info = JsonSerializerOptions.Default.GetTypeInfo(type);
        return type switch
        {
            { IsEnum: true } => Enum.GetValues(type).Cast<object>().Max(value => Convert.ToInt32(value, null)),
            _ when type == typeof(bool) => true,
            _ when type == typeof(string) => name,
            _ when type == typeof(ulong) => ulong.MaxValue - (ulong)name.Length,
            _ when type == typeof(long) => long.MaxValue - name.Length,
            { IsPrimitive: true } => name.Length,
            _ when type == typeof(TimeSpan) => "00:01:02.5000000",
            _ when type == typeof(ReadOnlyMemory<byte>) || type == typeof(byte[]) =>
                Convert.ToBase64String([0xff, .. Encoding.UTF8.GetBytes(name)]),
            _ when info.Kind == JsonTypeInfoKind.Enumerable => new JsonArray(Sample(info.ElementType!, name)),
            _ when info.Kind == JsonTypeInfoKind.Object => new JsonObject(Members(info).Select(member =>
                KeyValuePair.Create<string, JsonNode?>(member.Name, Sample(member.PropertyType, member.Name)))),
            _ => throw new NotSupportedException($"There is no sample of {type}; add one."),
        };
    }
}
