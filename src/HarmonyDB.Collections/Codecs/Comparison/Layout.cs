using System.Reflection;

namespace HarmonyDB.Collections;

/// <summary>Tells <see cref="CopyComparer"/> what the values of one serializer consist of.</summary>
internal abstract class Layout
{
    /// <summary>The advice for a member that reads back with another value.</summary>
    public virtual string ChangeRemedy => "";

    /// <summary>The advice for a field that is not stored.</summary>
    public virtual string FieldRemedy => ChangeRemedy;

    /// <summary>The advice for an object that reads back as another type.</summary>
    public virtual string TypeRemedy(Type type) => ChangeRemedy;

    /// <summary>Whether a value is left out of the comparison.</summary>
    public virtual bool Skips(object? value, object? copy) => false;

    /// <summary>The layout for the actual type of a value.</summary>
    public virtual Layout For(object value, object copy) => this;

    /// <summary>Whether a value without parts equals its copy; null if it has parts.</summary>
    public abstract bool? ScalarEquals(object value, object copy);

    /// <summary>Whether only the items of a collection matter, and not its class.</summary>
    public abstract bool IsAnyCollection(object value, object copy);

    /// <summary>The members that both objects have.</summary>
    public abstract IEnumerable<Part> MembersOf(object value, object copy);

    /// <summary>The layout of the items; null unless both objects are collections.</summary>
    public abstract Layout? ItemLayout(object value, object copy);

    /// <summary>Whether a copy may have its items in another order.</summary>
    public virtual bool MayReorder(object value, object copy) => false;

    /// <summary>Any value in serialized form, for pairing items and comparing computed properties.</summary>
    public virtual string TextOf(object? value) => "";

    /// <summary>What else is wrong with a copy, apart from its members and items.</summary>
    public virtual Problem? Check(object value, object copy) => null;
}

/// <summary>A value, or one of its members or items, with its counterpart in the copy.</summary>
internal sealed record Part(Layout Layout, object? Value, object? Copy)
{
    /// <summary>The name of a member; null for an item, and for the whole value.</summary>
    public string? Name { get; init; }

    /// <summary>The position of an item.</summary>
    public int Index { get; init; }

    /// <summary>The field, if the member is private state.</summary>
    public FieldInfo? Hidden { get; init; }

    /// <summary>Whether a read may give it a new value, as it does to a generated id.</summary>
    public bool MayBeRenewed { get; init; }
}

/// <summary>How a copy differs.</summary>
/// <param name="Text">The rest of a sentence that starts with a path, and the remedy.</param>
/// <param name="IsLoss">Whether data is lost that the type shows to its users.</param>
internal sealed record Problem(string Text, bool IsLoss = false);

/// <summary>A problem at a path in a value, with the type and the member that have it.</summary>
internal sealed record Difference(Type Owner, string Member, string Path, Problem Problem);
