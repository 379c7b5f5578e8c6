namespace HarmonyDB.Cli.Commands.Sql;

/// <summary>
/// Finds where it matters that Akka.NET's default serializer omits 0 and false. They cannot be filled in: a missing
/// member may also have been null, or belong to another type of event.
/// </summary>
internal sealed class OmittedDefaults(SqlTokens tokens)
{
    /// <summary>Whether the statement would treat a 0 differently from the NULL that it reads instead.</summary>
    public bool Affect(ValueReference value) =>
        value.Shapes.Any(shape => shape.MayBeOmitted) && (IsTestedForZero(value) || IsCalculatedWithZero(value));

    private static bool Holds(double left, string comparison, double right) => comparison switch
    {
        "=" or "==" or "IS" => left == right,
        "<>" or "!=" => left != right,
        "<" => left < right,
        "<=" => left <= right,
        ">" => left > right,
        ">=" => left >= right,
        _ => false,
    };

    private bool IsTestedForZero(ValueReference value)
    {
        bool isNegated = tokens[value.Before] == "NOT" || tokens[value.After] == "NOT"
            || (tokens[value.Before] == "(" && tokens[value.Before - 1] == "NOT");
        int test = tokens[value.After] == "NOT" ? value.After + 1 : value.After;
        return tokens[test] switch
        {
            "IS" => tokens.NumberAt(tokens[test + 1] == "NOT" ? test + 2 : test + 1) == 0,
            "WHEN" when tokens[value.Before] == "CASE" =>
                tokens.IndexesOf("WHEN").Any(i => i >= test && tokens.NumberAt(i + 1) == 0),
            _ => ResultForZero(value, test) is { } result && result != isNegated,
        };
    }

    // Null if the value is in no condition, or is compared with something other than a number.
    private bool? ResultForZero(ValueReference value, int test) => tokens[test] switch
    {
        "IN" when tokens.NumberAt(test + 2) is not null => tokens.Operand(test, 1).Any(i => tokens.NumberAt(i) == 0),
        "BETWEEN" when tokens.NumberAt(test + 1) is { } lowest => lowest <= 0,
        "LIKE" or "GLOB" or "NULL" => null,
        _ when tokens.IsComparison(test) =>
            tokens.NumberAt(test + 1) is { } right ? Holds(0, tokens[test], right) : null,
        _ when tokens.IsComparison(value.Before) =>
            tokens.NumberAt(value.Before - 1) is { } left ? Holds(left, tokens[value.Before], 0) : null,
        _ => tokens[value.Before] == "NOT" ? false : null,
    };

    private bool IsCalculatedWithZero(ValueReference value)
    {
        bool isTerm = tokens[value.Before] is "+" or "-" || tokens[value.After] is "+" or "-";
        bool isAggregated = tokens[value.Before] == "(" && tokens[value.Before - 1] is "AVG" or "MIN";
        return !value.Has(~ValueKinds.Numbers) && (isTerm || isAggregated);
    }
}
