namespace HarmonyDB.Archive;

/// <summary>A binary search whose steps make requests.</summary>
internal static class Bisection
{
    /// <summary>The last number that meets a condition which only early ones meet, or else the first.</summary>
    public static async Task<ulong> LastAsync(ulong first, ulong last, Func<ulong, Task<bool>> isEarly)
    {
        while (first < last)
        {
            ulong middle = last - ((last - first) / 2);
            if (await isEarly(middle).ConfigureAwait(false))
            {
                first = middle;
            }
            else
            {
                last = middle - 1;
            }
        }

        return first;
    }
}
