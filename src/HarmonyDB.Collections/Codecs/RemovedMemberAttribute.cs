namespace HarmonyDB.Collections;

/// <summary>
/// Says that a stored member was removed from a type, and was not renamed. A read needs that only if the stored value
/// also lacks a member that the type has, since the two could be the same.
/// </summary>
/// <param name="name">The name of the removed member.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct, AllowMultiple = true)]
public sealed class RemovedMemberAttribute(string name) : Attribute
{
    /// <summary>The name of the removed member.</summary>
    public string Name { get; } = name;
}
