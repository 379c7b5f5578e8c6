namespace HarmonyDB.Cli.Commands.Archive;

/// <summary>The offsets that the abbreviation of a time zone can stand for.</summary>
internal static class ZoneNames
{
    // A name in several rows is ambiguous.
    private static readonly (double Hours, string Names)[] Known =
    [
        (-10, "HST"), (-9, "AKST HDT"), (-8, "AKDT PST"), (-7, "MST PDT"), (-6, "CST MDT"), (-5, "CDT CST EST"),
        (-4, "AST CDT EDT"), (-3.5, "NST"), (-3, "ADT"), (-2.5, "NDT"), (0, "GMT UT UTC WET Z"),
        (1, "BST CET IST WAT WEST"), (2, "CAT CEST EET IST SAST"), (3, "AST EAT EEST IDT MSK"), (5, "PKT"),
        (5.5, "IST"), (6, "BST"), (7, "WIB"), (8, "AWST CST HKT PST SGT WITA"), (9, "JST KST WIT"), (9.5, "ACST"),
        (10, "AEST"), (10.5, "ACDT"), (11, "AEDT"), (12, "NZST"), (13, "NZDT"),
    ];

    /// <summary>The offsets of an upper-case name; none if it is unknown. The local zone's meaning wins.</summary>
    public static TimeSpan[] Offsets(string name, DateTime time, TimeZoneInfo local)
    {
        TimeSpan[] known =
            [.. Known.Where(row => row.Names.Split(' ').Contains(name)).Select(row => TimeSpan.FromHours(row.Hours))];
        bool isLocal = name.Equals(local.StandardName, StringComparison.OrdinalIgnoreCase)
            || name.Equals(local.DaylightName, StringComparison.OrdinalIgnoreCase);
        TimeSpan[] here = [.. LocalOffsets(time, local).Where(offset => known is [] || known.Contains(offset))];
        return isLocal && here.Length > 0 ? here : known;
    }

    /// <summary>The zone's offsets at a time on its clocks: two in the hour that repeats.</summary>
    public static TimeSpan[] LocalOffsets(DateTime time, TimeZoneInfo local) =>
        local.IsAmbiguousTime(time) ? local.GetAmbiguousTimeOffsets(time) : [local.GetUtcOffset(time)];
}
