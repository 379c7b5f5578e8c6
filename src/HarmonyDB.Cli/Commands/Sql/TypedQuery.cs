using System.Globalization;
using HarmonyDB.Cli.Output;

namespace HarmonyDB.Cli.Commands.Sql;

/// <summary>
/// Gives a statement the meaning that money, times and ids have in C#. It adds a cast or a collation where the stored
/// values show their type, and has a warning where they do not. The tables keep the stored text.
/// </summary>
internal sealed class TypedQuery
{
    private readonly string _original;
    private readonly SqlTokens _tokens;
    private readonly ValueReference[] _references;
    private readonly List<string> _warnings = [];
    private readonly bool _calculatesMoney;

    public TypedQuery(string sql, TableShapes tables)
    {
        Sql = _original = sql;
        _tokens = new SqlTokens(sql);
        _references = [.. new ReferenceFinder(_tokens, tables).Find()];
        _calculatesMoney = _references.Any(value => value.Has(ValueKinds.Fraction))
            && !_references.Any(value => value.Has(ValueKinds.Double))
            && Enumerable.Range(0, _tokens.Count).Any(IsCalculation);

        foreach (ValueReference value in Enumerable.Reverse(_references))
        {
            if ((AsReal(value) ?? AsTime(value) ?? AsDuration(value) ?? AsGuid(value) ?? AsId(value)) is { } typed)
            {
                Range range = _tokens.RangeOf(value.First, value.Last);
                Sql = $"{Sql[..range.Start]}({typed}){Sql[range.End..]}";
            }
        }

        WarnOfIntegerDivision();
        WarnOfInexactNumbers();
    }

    /// <summary>The statement to run. Its columns may have other names than the original's.</summary>
    public string Sql { get; }

    public IEnumerable<string> Warnings => _warnings.Distinct();

    /// <summary>Removes the error of binary fractions from a result: 0.1 + 0.2 is 0.3. A third is kept whole.</summary>
    public object? Round(object? result) =>
        _calculatesMoney && result is double number && ToDigits(number, "G15") == ToDigits(number, "G12")
            ? ToDigits(number, "G12")
            : result;

    private static double ToDigits(double number, string format) =>
        double.Parse(number.ToString(format, CultureInfo.InvariantCulture), CultureInfo.InvariantCulture);

    private string? AsReal(ValueReference value)
    {
        if (!value.IsReal || !value.Has(ValueKinds.Whole) || !_tokens.IndexesOf("/").Any())
        {
            return null;
        }

        // Elsewhere, 7 could become the text '7.0', or a subquery's column could lose its name.
        bool mayReachDivision = IsCalculated(value) || _tokens[value.Before] is "THEN" or "ELSE"
            || FunctionOf(value) is "MIN" or "MAX" or "ABS" or "COALESCE" or "IFNULL" or "NULLIF";
        bool isInDivision = _tokens.IndexesOf("/").SelectMany(FactorsOf)
            .Any(i => i == value.First || IsAlias(i, value));
        return mayReachDivision || isInDivision ? $"{TextOf(value)} * 1.0" : null;
    }

    private string? AsTime(ValueReference value)
    {
        if (!value.Has(ValueKinds.Times))
        {
            return null;
        }

        int? other = ComparedWith(value);
        if (IsCalculated(value) || _tokens[other ?? -1] is "UNIXEPOCH" or "JULIANDAY" or [>= '0' and <= '9', ..])
        {
            return Warn(value, "is a time as text, not a number", $"unixepoch({TextOf(value)}, 'subsec')");
        }

        // Both the local time and UTC are plausible here.
        if (value.Has(ValueKinds.OffsetTime) && TimeText.LacksZone(_tokens.Unquoted(other ?? -1)))
        {
            return Warn(value, "has offsets, and is compared as text, not in UTC", $"datetime({TextOf(value)})");
        }

        if (value.IsOnly(ValueKinds.Times))
        {
            return Collated(value, TimeText.InstantCollation);
        }

        return _tokens[other ?? -1] is "DATETIME" or "CURRENT_TIMESTAMP"
            ? Warn(value, "is not always a time, and is compared as text", $"datetime({TextOf(value)})")
            : null;
    }

    private string? AsDuration(ValueReference value)
    {
        if (!value.IsOnly(ValueKinds.Duration))
        {
            return null;
        }

        return IsCalculated(value)
            ? Warn(value, "is a duration as text, not a number", $"{TimeText.SecondsFunction}({TextOf(value)})")
            : Collated(value, TimeText.DurationCollation);
    }

    private string? AsGuid(ValueReference value) =>
        value.IsOnly(ValueKinds.Guid) && ComparedWith(value) is not null ? Collated(value, "NOCASE") : null;

    // As a key, a typed id is its only member. Inside a value it is an object, which equals no scalar.
    private string? AsId(ValueReference value)
    {
        if (value.IdMember is not { } name)
        {
            return null;
        }

        string member = $"{TextOf(value)} ->> '{name.Replace("'", "''")}'";
        if (ComparedWith(value) is not { } other)
        {
            bool isUsedAsScalar = IsCalculated(value) || FunctionOf(value) is "MIN" or "MAX"
                || _tokens[value.Before - 1] == "ORDER" || _tokens[value.Before] == "||" || _tokens[value.After] == "||"
                || _tokens.IndexesOf("=", "IN", "USING").SelectMany(SidesOf).Any(i => IsAlias(i, value));
            return isUsedAsScalar ? Warn(value, "is a JSON object", member) : null;
        }

        ValueReference? peer = ReferencesIn([other]).FirstOrDefault();
        if (peer?.IdMember == name || _tokens[other] is "NULL" or "JSON" or "JSON_OBJECT" or ['\'', '{', ..])
        {
            return null;
        }

        bool isScalar = peer?.IsOnly(ValueKinds.Scalars) ?? _tokens.IsLiteral(other);
        if (!isScalar)
        {
            return Warn(value, "is a JSON object", member);
        }

        bool isGuid = value.Shapes.All(shape => shape.Find([name])!.IsOnly(ValueKinds.Guid));
        return isGuid ? $"({member}) COLLATE NOCASE" : member;
    }

    private void WarnOfIntegerDivision()
    {
        foreach (int[] factors in _tokens.IndexesOf("/").Select(FactorsOf))
        {
            ValueReference[] values =
                [.. ReferencesIn(factors), .. _references.Where(value => factors.Any(i => IsAlias(i, value)))];
            bool isTypeKnown = values.Any(value => value.IsReal)
                || factors.Any(i => _tokens.IsReal(i) || IsCall(i, "CAST", "AVG", "TOTAL", "ROUND"));
            if (!isTypeKnown && values.FirstOrDefault(value => value.Has(ValueKinds.Whole)) is { } whole)
            {
                Warn(whole, "is divided as an integer, but may be a decimal", $"CAST({TextOf(whole)} AS REAL)");
            }
        }
    }

    private void WarnOfInexactNumbers()
    {
        foreach (ValueReference value in _references.Where(value => value.Has(ValueKinds.Reals)))
        {
            if (value.IsMember && value.Has(ValueKinds.LongDecimal))
            {
                Warn(value, "has more digits than SQLite's numbers", "-> instead of ->> for the exact text");
            }

            if (_tokens[value.After] == "%")
            {
                Warn(value, "loses its fraction before %", $"mod({TextOf(value)}, ...)");
            }
        }

        foreach (int[] sides in _tokens.IndexesOf("=", "==", "<>", "!=").Select(SidesOf))
        {
            if (sides.Any(IsCalculation) && !sides.Any(i => IsCall(i, "ROUND", "CAST"))
                && ReferencesIn(sides).FirstOrDefault(value => value.Has(ValueKinds.Fraction)) is { } money)
            {
                Warn(money, "is calculated in binary, so equal amounts may differ", "round(..., 2) on both sides");
            }
        }
    }

    // Returns null, so that a rule can end with it.
    private string? Warn(ValueReference value, string problem, string remedy)
    {
        _warnings.Add(ByteText.ForLine($"{TextOf(value)} {problem}; use {remedy}".ReplaceLineEndings(" ")));
        return null;
    }

    // A collation also applies to what is made of the value, so one that is turned into other text gets none.
    private string? Collated(ValueReference value, string collation) =>
        _tokens[value.After] is "COLLATE" or "||" || _tokens[value.Before] == "||"
        || FunctionOf(value) is not ("" or "MIN" or "MAX" or "COALESCE" or "IFNULL")
            ? null
            : $"({TextOf(value)}) COLLATE {collation}";

    // A token of the other side of a comparison; for IN and BETWEEN, of the first candidate.
    private int? ComparedWith(ValueReference value)
    {
        if (_tokens.IsComparison(Skip(value.After, 1, "NOT")))
        {
            return Skip(value.After + 1, 1, "NOT", "IN", "BETWEEN", "(", "SELECT", "DISTINCT");
        }

        int comparison = Skip(value.Before, -1, "NOT", "(", "SELECT", "DISTINCT");
        int[] left = [.. _tokens.Operand(Skip(comparison - 1, -1, "NOT") + 1, -1)];
        return _tokens.IsComparison(comparison) && left is [.., var first] ? Skip(first, 1, "(") : null;
    }

    private int Skip(int index, int step, params string[] skipped)
    {
        while (skipped.Contains(_tokens[index]))
        {
            index += step;
        }

        return index;
    }

    // Whether a token uses the name of the result column that has the value, alone or in functions.
    private bool IsAlias(int index, ValueReference value)
    {
        int alias = Skip(value.After, 1, ")", "AS");
        return index != alias && _tokens.IsName(alias) && _tokens[index] == _tokens[alias];
    }

    private string FunctionOf(ValueReference value) =>
        _tokens[value.Before] == "(" && _tokens.IsName(value.Before - 1) ? _tokens[value.Before - 1] : "";

    private bool IsCalculated(ValueReference value) =>
        _tokens.IsArithmetic(value.Before) || _tokens.IsArithmetic(value.After)
        || (_tokens[value.After] == ")" && IsCall(value.Before - 1, "SUM", "TOTAL", "AVG"));

    private bool IsCalculation(int index) => _tokens.IsArithmetic(index) || IsCall(index, "SUM", "TOTAL", "AVG");

    private bool IsCall(int index, params string[] functions) =>
        _tokens[index + 1] == "(" && functions.Contains(_tokens[index]);

    private int[] FactorsOf(int division) =>
        [.. _tokens.Operand(division, -1, "+", "-"), .. _tokens.Operand(division, 1, "+", "-", "*", "/", "%")];

    private int[] SidesOf(int comparison) => [.. _tokens.Operand(comparison, -1), .. _tokens.Operand(comparison, 1)];

    private IEnumerable<ValueReference> ReferencesIn(int[] tokens) =>
        _references.Where(value => tokens.Contains(value.First));

    private string TextOf(ValueReference value) => _original[_tokens.RangeOf(value.First, value.Last)];
}
