using HarmonyDB.Client;

namespace HarmonyDB.Keyspace;

/// <summary>What the fields of a <see cref="RangeRequest"/> mean.</summary>
internal static class RangeRules
{
    public static RangeBounds Bounds(this RangeRequest request) =>
        RangeBounds.Of(request.Key.Span, request.RangeEnd.Span);

    /// <summary>The limit; <see cref="long.MaxValue"/> for none.</summary>
    public static long MaxKeys(this RangeRequest request) => request.Limit > 0 ? request.Limit : long.MaxValue;

    /// <summary>Whether the keys are wanted in descending key order.</summary>
    public static bool IsDescending(this RangeRequest request) =>
        request is { SortTarget: RangeSortTarget.Key, SortOrder: RangeSortOrder.Descend };

    public static bool HasFilter(this RangeRequest request) =>
        (request.MinModRevision | request.MaxModRevision | request.MinCreateRevision | request.MaxCreateRevision) != 0;

    /// <summary>Whether a version passes the filters.</summary>
    public static bool Matches(this RangeRequest request, KeyRecord record) =>
        (request.MinModRevision == 0 || record.ModRevision >= request.MinModRevision)
        && (request.MaxModRevision == 0 || record.ModRevision <= request.MaxModRevision)
        && (request.MinCreateRevision == 0 || record.CreateRevision >= request.MinCreateRevision)
        && (request.MaxCreateRevision == 0 || record.CreateRevision <= request.MaxCreateRevision);
}
