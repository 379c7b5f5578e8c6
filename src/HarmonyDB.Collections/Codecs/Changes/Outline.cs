using System.Reflection;

namespace HarmonyDB.Collections;

/// <summary>Tells <see cref="TypeChanges"/> what one serializer expects in the JSON of a type. Thread-safe.</summary>
/// <param name="type">The type.</param>
/// <param name="names">Compares the names of members as the serializer does.</param>
internal abstract class Outline(Type type, StringComparer names)
{
    public Type Type => type;

    /// <summary>The members of an object whose reader ignores unknown ones; null for any other value.</summary>
    public abstract OutlineMember[]? Members { get; }

    /// <summary>The items of an array, or the values of a dictionary; null if they are opaque.</summary>
    public abstract Outline? Element { get; }

    /// <summary>The keys of a dictionary; null for any other value.</summary>
    public abstract Outline? Key { get; }

    /// <summary>The member that names an object's class; null if there is none.</summary>
    public abstract string? Discriminator { get; }

    /// <summary>Whether <see cref="Rewrite"/> may change a text.</summary>
    public virtual bool RewritesText => FormerEnumNames.Count > 0;

    /// <summary>Whether the reader would round a fraction to make it fit, and not fail.</summary>
    public virtual bool RoundsNumbers => false;

    /// <summary>The former names of its members, or of an enum's.</summary>
    public IEnumerable<string> FormerNames => Members?.SelectMany(member => member.FormerNames) ?? FormerEnumNames.Keys;

    private Dictionary<string, int> Positions => field ??= ListPositions();

    private HashSet<string> Removed => field ??=
        type.GetCustomAttributes<RemovedMemberAttribute>().SelectMany(each => StoredAs(each.Name)).ToHashSet(names);

    private Dictionary<string, string> FormerEnumNames => field ??= (
        from member in type.IsEnum ? type.GetFields() : []
        from former in member.GetCustomAttributes<FormerNameAttribute>()
        select (Enum.IsDefined(type, former.Name) ? throw InUse(former.Name) : former.Name, member.Name))
        .ToDictionary();

    /// <summary>The class that a value of the discriminator names; null if this program lacks it.</summary>
    public abstract Outline? Derived(string name);

    /// <summary>The position in <see cref="Members"/> of a current or a former name; -1 if it is neither.</summary>
    public int Find(string name) => Positions.GetValueOrDefault(name, -1);

    public bool IsFormer(string name, OutlineMember member) => !names.Equals(name, member.StoredName);

    public bool IsRemoved(string name) => Removed.Contains(name);

    /// <summary>A stored text as today's reader needs it. Combined flags are a list of names.</summary>
    public virtual string Rewrite(string text) =>
        string.Join(", ", text.Split(',', StringSplitOptions.TrimEntries).Select(CurrentEnumName));

    /// <summary>The JSON in which today's reader needs a stored number; null if the stored one will do.</summary>
    /// <param name="letter">The letter with which Akka.NET's JSON has wrapped it; null for a bare number.</param>
    /// <param name="digits">The number.</param>
    public virtual string? RewriteNumber(char? letter, ReadOnlySpan<byte> digits) => null;

    /// <summary>The name to read in place of a stored class that this type replaces; null for any other.</summary>
    public virtual string? RewriteClass(Outline stored) => null;

    /// <summary>Whether a member is declared as one that can be null.</summary>
    protected static bool IsNullable(MemberInfo? member) => member switch
    {
        PropertyInfo property => new NullabilityInfoContext().Create(property).ReadState == NullabilityState.Nullable,
        FieldInfo field => new NullabilityInfoContext().Create(field).ReadState == NullabilityState.Nullable,
        _ => false,
    };

    /// <summary>The names under which a member with this name in the source may have been stored.</summary>
    protected virtual IEnumerable<string> StoredAs(string name) => [name];

    /// <summary>The former names of a member, also those at its parameter in a record's declaration.</summary>
    protected string[] FormerNamesOf(MemberInfo? member) =>
    [
        .. ((Type?[])[type, member?.DeclaringType]).SelectMany(each => each?.GetConstructors(TypeFields.Declared) ?? [])
            .SelectMany(constructor => constructor.GetParameters())
            .Where(parameter => string.Equals(parameter.Name, member?.Name, StringComparison.OrdinalIgnoreCase))
            .SelectMany(parameter => parameter.GetCustomAttributes<FormerNameAttribute>())
            .Concat(member?.GetCustomAttributes<FormerNameAttribute>() ?? [])
            .SelectMany(former => StoredAs(former.Name))
            .Distinct(names),
    ];

    private static bool AreAlike(string name, string other) =>
        name.Where(char.IsLetterOrDigit).Select(char.ToUpperInvariant)
            .SequenceEqual(other.Where(char.IsLetterOrDigit).Select(char.ToUpperInvariant));

    // A converter's naming policy may have stored NotPaid as not_paid.
    private string CurrentEnumName(string stored) => FormerEnumNames.GetValueOrDefault(stored)
        ?? (Enum.GetNames(type).Any(name => AreAlike(name, stored))
            ? stored
            : FormerEnumNames.FirstOrDefault(former => AreAlike(former.Key, stored)).Value ?? stored);

    private Dictionary<string, int> ListPositions()
    {
        OutlineMember[] members = Members ?? [];
        Dictionary<string, int> positions = new(names);
        for (int i = 0; i < members.Length; i++)
        {
            positions.TryAdd(members[i].StoredName, i);
        }

        for (int i = 0; i < members.Length; i++)
        {
            foreach (string former in members[i].FormerNames)
            {
                if (!positions.TryAdd(former, i) && positions[former] != i)
                {
                    throw InUse(former);
                }
            }
        }

        return positions;
    }

    private InvalidOperationException InUse(string name) => new(
        $"In {type}, \"{name}\" is the former name of one member and a name of another, so stored data could mean "
        + "either. Give the other member a name that was never used.");
}

/// <summary>A member in the JSON of an object.</summary>
/// <param name="Name">The name in the source.</param>
/// <param name="StoredName">The name in the JSON.</param>
/// <param name="Type">The declared type.</param>
/// <param name="Value">Gives the outline of its value; null if that is opaque or is not read.</param>
internal sealed record OutlineMember(string Name, string StoredName, Type Type, Func<Outline?> Value)
{
    public string[] FormerNames { get; init; } = [];

    /// <summary>Whether it is read, and its absence may mean that it was stored under another name.</summary>
    public bool IsExpected { get; init; }

    /// <summary>Whether it is a parameter of the constructor.</summary>
    public bool IsParameter { get; init; }

    /// <summary>Whether it is declared as one that can be null.</summary>
    public bool IsNullable { get; init; }

    /// <summary>Whether it cannot be null, and the reader would not fail at a stored null.</summary>
    public bool ReadsNullAsZero { get; init; }

    /// <summary>Whether it is only read, as a member is that passes an old name's value on to a new one.</summary>
    public bool IsOnlyRead { get; init; }

    /// <summary>The JSON to read if it is absent; null if the serializer supplies the default itself.</summary>
    public string? Default { get; init; }
}
