namespace HarmonyDB.Cli.Commands.Sql;

/// <summary>A place where a statement reads a column or a JSON member, such as <c>o.value ->> 'Total'</c>.</summary>
/// <param name="First">Its first token.</param>
/// <param name="Last">Its last token.</param>
/// <param name="Before">The token before it and its redundant parentheses.</param>
/// <param name="After">The token after them.</param>
/// <param name="IsMember">Whether it reads a member, and not a whole column.</param>
/// <param name="Shapes">What it may refer to; at least one.</param>
internal sealed record ValueReference(int First, int Last, int Before, int After, bool IsMember, ValueShape[] Shapes)
{
    /// <summary>The name of the only member, if it refers to typed ids; otherwise null.</summary>
    public string? IdMember => Shapes.Select(shape => shape.IdMember).Distinct().ToArray() is [var name] ? name : null;

    /// <summary>Whether all values are those of a decimal or a double, as their fractions show.</summary>
    public bool IsReal => IsOnly(ValueKinds.Whole | ValueKinds.Reals) && Shapes.All(s => s.Has(ValueKinds.Reals));

    public bool Has(ValueKinds kinds) => Shapes.Any(shape => shape.Has(kinds));

    public bool IsOnly(ValueKinds kinds) => Shapes.All(shape => shape.IsOnly(kinds));
}
