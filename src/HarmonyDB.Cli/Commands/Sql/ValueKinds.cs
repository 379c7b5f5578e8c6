namespace HarmonyDB.Cli.Commands.Sql;

/// <summary>What the values of a column or of a JSON member look like. Null has no kind.</summary>
[Flags]
internal enum ValueKinds
{
    None = 0,

    /// <summary>A number that is known to be an integer, or is too large for an exact REAL.</summary>
    Integer = 1,

    /// <summary>A number without a fraction, which may have been an int or a decimal.</summary>
    Whole = 1 << 1,

    /// <summary>A number with a fraction and up to 15 digits, such as a price.</summary>
    Fraction = 1 << 2,

    /// <summary>A number that needs all digits of a double.</summary>
    Double = 1 << 3,

    /// <summary>A number with more digits than a double has.</summary>
    LongDecimal = 1 << 4,

    /// <summary>A time in UTC, or without a zone.</summary>
    Time = 1 << 5,

    OffsetTime = 1 << 6,
    Duration = 1 << 7,
    Guid = 1 << 8,
    OtherScalar = 1 << 9,
    Object = 1 << 10,
    Array = 1 << 11,

    Reals = Fraction | Double | LongDecimal,
    Numbers = Integer | Whole | Reals,
    Times = Time | OffsetTime,
    Scalars = Object - 1,
}
