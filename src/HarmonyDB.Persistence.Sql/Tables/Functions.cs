using LinqToDB;
using static LinqToDB.Sql;

namespace HarmonyDB.Persistence.Sql;

/// <summary>What only the database computes, within a query.</summary>
internal static class Functions
{
    [Function("LENGTH", ServerSideOnly = true)]
    [Function(ProviderName.SqlServer, "DATALENGTH", ServerSideOnly = true)]
    [Function(ProviderName.Firebird, "OCTET_LENGTH", ServerSideOnly = true)]
    public static long? BytesOf(byte[]? value) => throw new ServerSideOnlyException(nameof(BytesOf));

    /// <summary>The number 1, for a sum that counts rows. SQL Server's COUNT ends at 2.1 billion.</summary>
    [Expression("1", ServerSideOnly = true)]
    [Expression(ProviderName.SqlServer, "CAST(1 AS BIGINT)", ServerSideOnly = true)]
    public static long One() => throw new ServerSideOnlyException(nameof(One));

    [Expression("{0} <= {1}", ServerSideOnly = true, IsPredicate = true)]
    public static bool IsAtMost(string text, string bound) => throw new ServerSideOnlyException(nameof(IsAtMost));

    [Expression("{0} > {1}", ServerSideOnly = true, IsPredicate = true)]
    public static bool IsAbove(string text, string bound) => throw new ServerSideOnlyException(nameof(IsAbove));
}
