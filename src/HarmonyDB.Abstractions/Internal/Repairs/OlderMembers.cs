namespace HarmonyDB.Client;

/// <summary>What calls about repairs do at a member before 0.9.0, whose cluster cannot have any.</summary>
internal static class OlderMembers
{
    /// <summary>The exception for a write that needs repairs.</summary>
    public static ClusterVersionException TooOld() =>
        new("Repairs and skipped events need cluster version 8. Upgrade all members to 0.9.0 or later.");

    /// <summary>Awaits a write, which such a member takes for one without an action.</summary>
    public static async Task<T> WriteAsync<T>(Task<T> write)
    {
        try
        {
            return await write.ConfigureAwait(false);
        }
        catch (InvalidRequestException e) when (e.Message.Contains("no action", StringComparison.Ordinal))
        {
            throw TooOld();
        }
        catch (ClusterVersionException e)
        {
            // Such a member takes its own version for the newest, and says that all members support it.
            throw new ClusterVersionException($"Repairs need release 0.9.0 or later on all members. {e.Message}");
        }
    }

    /// <summary>Lists records, and none if the member does not know the query.</summary>
    public static async IAsyncEnumerable<RepairRecord> ListAsync(
        IAsyncEnumerable<RepairRecord> records, Func<HarmonyException, bool> isUnknownQuery)
    {
        IAsyncEnumerator<RepairRecord> source = records.GetAsyncEnumerator();
        await using (source.ConfigureAwait(false))
        {
            while (await MoveNextAsync().ConfigureAwait(false))
            {
                yield return source.Current;
            }
        }

        async Task<bool> MoveNextAsync()
        {
            try
            {
                return await source.MoveNextAsync().ConfigureAwait(false);
            }
            catch (HarmonyException e) when (isUnknownQuery(e))
            {
                return false;
            }
        }
    }
}
