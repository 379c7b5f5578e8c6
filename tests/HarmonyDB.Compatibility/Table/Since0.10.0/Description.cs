using System.Collections;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using Akka.Actor;

namespace HarmonyDB.Compatibility;

/// <summary>Shows a value with what JSON would hide: its types, its private fields and its shared references.</summary>
internal sealed class Description
{
    private const BindingFlags OwnFields =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private readonly Dictionary<object, int> _seen = new(ReferenceEqualityComparer.Instance);

    /// <summary>Whether a value was read as it was written, and what was read.</summary>
    public static (bool IsEqual, string Read) Compare(object? written, object? read) =>
        (Of(written) == Of(read), Of(read));

    public static string Of(object? value) => new Description().Show(value);

    private static string NameOf(Type type) => type.IsGenericType
        ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GenericTypeArguments.Select(NameOf))}>"
        : type.Name;

    private static IEnumerable<FieldInfo> FieldsOf(Type? type) => type is null
        ? []
        : FieldsOf(type.BaseType).Concat(type.GetFields(OwnFields).OrderBy(f => f.Name, StringComparer.Ordinal));

    private string Show(object? value) => value switch
    {
        null => "null",
        string text => $"'{text}'",
        IActorRef actor => actor.Path.ToStringWithoutAddress(),
        _ => $"{NameOf(value.GetType())}({ContentOf(value)})",
    };

    private string ContentOf(object value) => value switch
    {
        DateTime or DateTimeOffset or DateOnly or TimeOnly =>
            ((IFormattable)value).ToString("O", CultureInfo.InvariantCulture),
        IFormattable or bool or Version => Convert.ToString(value, CultureInfo.InvariantCulture)!,
        ITuple tuple => string.Join(", ", Enumerable.Range(0, tuple.Length).Select(i => Show(tuple[i]))),
        IDictionary entries =>
            string.Join(", ", entries.Keys.Cast<object>().Select(key => $"{Show(key)}: {Show(entries[key])}")),
        IEnumerable items => string.Join(", ", items.Cast<object?>().Select(Show)),
        _ when !_seen.TryAdd(value, _seen.Count + 1) => $"same as object {_seen[value]}",

        // The field of a property is named <Property>k__BackingField.
        _ => string.Join(", ", FieldsOf(value.GetType())
            .Select(field => $"{field.Name.TrimStart('<').Split('>')[0]} = {Show(field.GetValue(value))}")),
    };
}
