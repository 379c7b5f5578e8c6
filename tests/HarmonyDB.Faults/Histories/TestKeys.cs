using System.Globalization;

namespace HarmonyDB.Faults.Histories;

/// <summary>The keys that clients work with.</summary>
internal static class TestKeys
{
    /// <summary>Number of registers.</summary>
    public const int Registers = 8;

    /// <summary>Number of accounts.</summary>
    public const int Accounts = 10;

    /// <summary>What each account holds at first. No transfer changes the sum of all.</summary>
    public const long FirstBalance = 1_000;

    /// <summary>All keys.</summary>
    public static readonly KeyRange All = KeyRange.Prefix("h/");

    /// <summary>All registers.</summary>
    public static readonly KeyRange AllRegisters = KeyRange.Prefix("h/register/");

    /// <summary>All accounts.</summary>
    public static readonly KeyRange AllAccounts = KeyRange.Prefix("h/account/");

    /// <summary>All keys of leases.</summary>
    public static readonly KeyRange AllLeases = KeyRange.Prefix("h/lease/");

    /// <summary>A register.</summary>
    public static string Register(int number) => string.Create(CultureInfo.InvariantCulture, $"h/register/{number}");

    /// <summary>A register, as a range.</summary>
    public static KeyRange RegisterRange(int number) => new(Register(number), "");

    /// <summary>An account.</summary>
    public static string Account(int number) => string.Create(CultureInfo.InvariantCulture, $"h/account/{number}");

    /// <summary>A key that each deleting transaction also puts, so that its revision identifies the call.</summary>
    public static string Deleter(int client) => string.Create(CultureInfo.InvariantCulture, $"h/deleter/{client}");

    /// <summary>A key of a lease.</summary>
    public static string Lease(long lease, char part) =>
        string.Create(CultureInfo.InvariantCulture, $"h/lease/{lease:D20}/{part}");

    /// <summary>The lease that a key belongs to by its name.</summary>
    public static long LeaseOf(string key) =>
        long.Parse(key.AsSpan("h/lease/".Length, 20), NumberStyles.None, CultureInfo.InvariantCulture);
}
