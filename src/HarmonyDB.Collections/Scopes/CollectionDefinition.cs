using System.Text.RegularExpressions;

namespace HarmonyDB.Collections;

/// <summary>
/// The name and the types of a collection. It is immutable; declare it once, as a static field. The collection is
/// created by its first write.
/// </summary>
public abstract partial class CollectionDefinition
{
    private protected CollectionDefinition(string name, Descriptor descriptor)
    {
        Name = ValidName(name);
        Descriptor = descriptor;
    }

    /// <summary>The name: 1 to 128 ASCII letters, digits, '.', '-' and '_'.</summary>
    public string Name { get; }

    /// <summary>What the stored descriptor must match, apart from its indexes.</summary>
    internal Descriptor Descriptor { get; private protected init; }

    /// <summary>The indexes that are part of the type.</summary>
    internal virtual IEnumerable<IndexDefinition> OwnIndexes => [];

    /// <summary>Whether its handle ignores the choice of local reads.</summary>
    internal virtual bool IsAlwaysLinearizable => false;

    /// <inheritdoc/>
    public override string ToString() => Name;

    internal static bool IsValidName(string name) => NamePattern().IsMatch(name);

    internal static string ValidName(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return IsValidName(name)
            ? name
            : throw new ArgumentException(
                $"\"{name}\" is not a valid name. Use 1 to 128 ASCII letters, digits, '.', '-' and '_'.", nameof(name));
    }

    [GeneratedRegex(@"^[A-Za-z0-9._-]{1,128}\z")]
    private static partial Regex NamePattern();
}

/// <summary>A definition that a scope opens as a <typeparamref name="THandle"/>.</summary>
/// <typeparam name="THandle">The type with the collection's operations.</typeparam>
public abstract class CollectionDefinition<THandle> : CollectionDefinition
{
    private protected CollectionDefinition(string name, Descriptor descriptor)
        : base(name, descriptor)
    {
    }

    internal abstract THandle Open(Scope scope, StoredCollection stored);
}
