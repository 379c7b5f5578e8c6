using System.Globalization;
using HarmonyDB.Cli.Output;

namespace HarmonyDB.Cli.Commands.Sql;

/// <summary>
/// Gives a statement the meaning that money, times and ids have in C#. It adds a cast or a collation where the stored
/// values show their type, and has a warning where they do not. The tables keep the stored text.
/// </summary>
internal sealed class TypedQuery
{
    private const string InstantCallEnd = $") COLLATE {TimeText.InstantCollation} ";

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

        List<(Range Range, string Text)> edits =
            [.. EndsOfComparedTimeCalls().Select(i => (_tokens.RangeOf(i, i), InstantCallEnd))];
        foreach (ValueReference value in _references)
        {
            if ((AsReal(value) ?? AsTime(value) ?? AsDuration(value) ?? AsGuid(value) ?? AsId(value)) is { } typed)
            {
                edits.Add((_tokens.RangeOf(value.First, value.Last), $"({typed})"));
            }
        }

        foreach ((Range range, string text) in edits.OrderByDescending(edit => edit.Range.Start.Value))
        {
            Sql = $"{Sql[..range.Start]}{text}{Sql[range.End..]}";
        }

        WarnOfOmittedDefaults();
        WarnOfQuotedNumbers();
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

    // datetime() writes a space and no zone, so its text does not compare with ISO 8601.
    private IEnumerable<int> EndsOfComparedTimeCalls()
    {
        foreach (int call in Enumerable.Range(0, _tokens.Count).Where(i => IsCall(i, "DATETIME", "DATE")))
        {
            int end = _tokens.ClosingOf(call + 1);
            if (ComparedWith(call - 1, end + 1) is { } other && _tokens.IsString(other)
                && (_tokens[call] == "DATETIME" || _tokens[other].Contains(':')))
            {
                yield return end;
            }
        }
    }

    private string? AsDuration(ValueReference value)
    {
        if (!value.IsOnly(ValueKinds.Duration))
        {
            return null;
        }

        // '09:00' sorts just before '09:00:00', which is right only for these two comparisons.
        int other = ComparedWith(value) ?? -1;
        if (_tokens[value.After] is not (">=" or "<") && _tokens.Unquoted(other) is [_, _, ':', _, _] minutes)
        {
            Warn(value, "has seconds", $"'{minutes}:00'");
        }

        return IsCalculated(value) || _tokens.NumberAt(other) is not null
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
        int match = Skip(value.After, 1, "NOT");
        if (_tokens[match] is "LIKE" or "GLOB")
        {
            bool isPatternForJson = _tokens.Unquoted(match + 1).AsSpan().ContainsAny("{}\"");
            return isPatternForJson ? null : member;
        }

        if (ComparedWith(value) is not { } other)
        {
            bool isUsedAsScalar = IsCalculated(value) || FunctionOf(value) is "MIN" or "MAX"
                || _tokens[value.Before - 1] == "ORDER" || _tokens[value.Before] == "||" || _tokens[value.After] == "||"
                || _tokens.IndexesOf("=", "IN", "USING").SelectMany(SidesOf).Any(i => IsAlias(i, value));
            return isUsedAsScalar || (IsCompound() && MixesIdFormats(name))
                ? Warn(value, "is a JSON object", member)
                : null;
        }

        ValueReference? peer = ReferencesIn([other]).FirstOrDefault();
        if (peer?.IdMember == name)
        {
            if (AreComparedOnlyWithEachOther(value, peer))
            {
                return member;
            }

            return MixesIdFormats(name) ? Warn(value, "is a JSON object", member) : null;
        }

        if (_tokens[other] is "NULL" or "JSON" or "JSON_OBJECT" or ['\'', '{', ..])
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

    // Further candidates, as in a list, would stay objects and no longer match.
    private bool AreComparedOnlyWithEachOther(ValueReference value, ValueReference peer)
    {
        int right = Math.Max(value.First, peer.First);
        int comparison = Skip(right - 1, -1, "(", "DISTINCT");
        bool hasMoreCandidates = _tokens[comparison] is "IN" or "BETWEEN"
            || (_tokens[comparison] == "SELECT" && IsCompound());
        return !hasMoreCandidates && ComparedWith(peer) == value.First;
    }

    // An id in an event has a $type, and the same id in a collection has none.
    private bool MixesIdFormats(string member) => _references.Where(value => value.IdMember == member)
        .SelectMany(value => value.Shapes).DistinctBy(shape => shape.IsAkkaJson).Count() > 1;

    private bool IsCompound() => _tokens.IndexesOf("UNION", "EXCEPT", "INTERSECT").Any();

    private void WarnOfOmittedDefaults()
    {
        foreach (ValueReference value in _references.Where(new OmittedDefaults(_tokens).Affect))
        {
            Warn(
                value,
                "is NULL in some events, and Akka.NET omits 0 and false",
                $"coalesce({TextOf(value)}, 0) with a condition on type");
        }
    }

    // SQLite converts the text only for a column with a declared type.
    private void WarnOfQuotedNumbers()
    {
        foreach (ValueReference value in _references.Where(value => value.IsMember || _tokens[value.Last] == "VALUE"))
        {
            string[] path = value.IdMember is { } name ? [name] : [];
            bool isNumber = value.Shapes.All(shape => shape.Find(path)!.IsOnly(ValueKinds.Numbers))
                && _tokens[value.Before] != "||" && _tokens[value.After] != "||";
            if (isNumber && ComparedWith(value) is { } other && _tokens.IsString(other)
                && _tokens.Unquoted(other) is [not '{', ..] text)
            {
                string remedy = double.TryParse(text, CultureInfo.InvariantCulture, out _)
                    ? $"{text} without quotes"
                    : "a number, also for an enum";
                Warn(value, "is a number, but is compared with text", remedy);
            }
        }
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

    // A token of the other side of a comparison; for IN, BETWEEN and CASE, of the first candidate.
    private int? ComparedWith(ValueReference value) => ComparedWith(value.Before, value.After);

    private int? ComparedWith(int before, int after)
    {
        if (_tokens.IsComparison(Skip(after, 1, "NOT")) || (_tokens[before], _tokens[after]) is ("CASE", "WHEN"))
        {
            return Skip(after + 1, 1, "NOT", "IN", "BETWEEN", "(", "SELECT", "DISTINCT");
        }

        int comparison = Skip(before, -1, "NOT", "(", "SELECT", "DISTINCT");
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

    // In sum(x > y), the argument is the condition, and x is in no function.
    private string FunctionOf(ValueReference value) =>
        _tokens[value.Before] == "(" && _tokens.IsName(value.Before - 1) && ComparedWith(value) is null
            ? _tokens[value.Before - 1]
            : "";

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
