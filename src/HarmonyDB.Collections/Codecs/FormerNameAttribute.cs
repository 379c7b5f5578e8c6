namespace HarmonyDB.Collections;

/// <summary>
/// Gives a type, a property, a field or a member of an enum a name under which it was stored before. Stored events,
/// snapshots, values and reminders with that name then read as this one. Writes use the current name.
/// </summary>
/// <param name="name">
/// The former name. For a type it is the full name, such as <c>Shop.Events.Paid</c>, without the assembly. Its name
/// alone matches it in any namespace.
/// </param>
[AttributeUsage(
    AttributeTargets.Class | AttributeTargets.Struct | AttributeTargets.Enum | AttributeTargets.Interface
        | AttributeTargets.Property | AttributeTargets.Field | AttributeTargets.Parameter,
    AllowMultiple = true,
    Inherited = false)]
public sealed class FormerNameAttribute(string name) : Attribute
{
    /// <summary>The former name.</summary>
    public string Name { get; } = name;
}
