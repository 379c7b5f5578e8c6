namespace HarmonyDB.Client;

/// <summary>The rule that sizes each part of a scan, a page, a search or a read of many keys. Thread-safe.</summary>
/// <remarks>
/// A part has the least of three sizes in bytes: what its caller will probably use, a share of the process's memory for
/// reading ahead, and a share of what the link carries in a fifth of the timeout. A part that is still too large for
/// its time, or for the server's memory, is requested again at a quarter of its size.
/// </remarks>
/// <param name="link">The link; null for a store in this process.</param>
/// <param name="timeout">The timeout of one request.</param>
internal sealed class PartSizer(LinkRate? link, TimeSpan timeout)
{
    /// <summary>The most that a caller wants of a range. Two such parts may be in memory at once.</summary>
    public const int MaxRangeBytes = ReadAhead.MaxAllowedBytes / 2;

    /// <summary>The least that a part asks for.</summary>
    public const int MinBytes = 4 << 10;

    private const int Growth = 4;
    private const int KeysOfLongRead = 128;
    private const int MinWantedBytes = 64 << 10;
    private const int MinMemoryShare = 32 << 10;
    private const int PartsPerTimeout = 5;

    // With the pauses between attempts, these limits last about 3 seconds and about a minute.
    private const int MaxRefusals = 12;
    private const int MaxRefusalsBesideOthers = 160;

    private static readonly TimeSpan MaxPartTime = TimeSpan.FromSeconds(1);

    /// <summary>The rule for a member's own store.</summary>
    public static PartSizer Local { get; } = new(null, default);

    /// <summary>Counts the parts in flight, and those that scans keep.</summary>
    public MemoryBudget Memory { get; init; } = Budgets.ReadAhead;

    private TimeSpan PartTime => timeout < PartsPerTimeout * MaxPartTime && timeout > TimeSpan.Zero
        ? timeout / PartsPerTimeout
        : MaxPartTime;

    /// <summary>What a caller that may stop at any key will probably use, after it has taken some.</summary>
    /// <remarks>One that has taken many keys will probably go on, so its parts grow twice as fast.</remarks>
    public static int WantedAfter(long takenBytes, long takenKeys, int maxBytes)
    {
        int growth = takenKeys < KeysOfLongRead ? Growth : 2 * Growth;
        return (int)Math.Min(Math.Max(MinWantedBytes, growth * takenBytes), maxBytes);
    }

    /// <summary>The size of a result, as <see cref="ReadAhead.MaxBytes"/> counts it.</summary>
    public static long SizeOf(RangeResult result)
    {
        long bytes = (long)ReadAhead.KeyOverheadBytes * (result.KeyValues.Count + result.Ahead.Count);
        for (int i = 0; i < result.KeyValues.Count; i++)
        {
            bytes += result.KeyValues[i].Key.Length + result.KeyValues[i].Value.Length;
        }

        for (int i = 0; i < result.Ahead.Count; i++)
        {
            bytes += result.Ahead[i] is { } found ? found.Key.Length + found.Value.Length : 0;
        }

        return bytes;
    }

    /// <summary>Makes a read, as a part if it has a <see cref="ReadAhead"/> and the database takes that.</summary>
    /// <returns>A result that may have fewer keys than the request's limit, although more follow.</returns>
    public static Task<RangeResult> ReadAsync(IHarmonyDb database, RangeRequest request, CancellationToken token)
    {
        if (request.Ahead is null)
        {
            return database.RangeAsync(request, token);
        }

        return database is IOwnDatabase sized
            ? sized.Parts.ReadPartAsync(database, request, token)
            : database.RangeAsync(request with { Ahead = null }, token);
    }

    // Every server applies the limit of keys. HarmonyDB's members then add more keys, up to the limit of bytes.
    private static RangeRequest Fit(RangeRequest request, long bytes)
    {
        ReadAhead ahead = request.Ahead!;
        long keys = Math.Max(1, bytes / Math.Max(1, ahead.EntryBytes));
        return bytes >= ahead.MaxBytes && keys >= request.Limit
            ? request
            : request with
            {
                Limit = Math.Min(request.Limit, keys),
                Ahead = ahead with { MaxBytes = (int)Math.Min(ahead.MaxBytes, bytes) },
            };
    }

    // The parts of other callers give their room back as they arrive.
    private static bool WaitsForRoom(LinkRate rate, int refusals) =>
        refusals <= MaxRefusals || (refusals <= MaxRefusalsBesideOthers && rate.Parts > 1);

    private async Task<RangeResult> ReadPartAsync(IHarmonyDb database, RangeRequest request, CancellationToken token)
    {
        long wanted = Math.Max(request.Ahead!.MaxBytes, request.Limit * request.Ahead.EntryBytes);
        bool wasBusy = false;
        for (int failures = 1; ; failures++)
        {
            LinkRate.Share share = link?.Begin(PartTime) ?? default;
            long bytes = Math.Min(wanted, Math.Max(MinMemoryShare, (Memory.MaxBytes - Memory.Bytes) / Growth));
            bytes = link is null ? bytes : Math.Min(bytes, Math.Max(MinBytes, share.Bytes));
            long? arrived = null;
            Memory.Add(bytes);
            try
            {
                RangeResult result = await database.RangeAsync(Fit(request, bytes), token).ConfigureAwait(false);
                arrived = link is null ? 0 : SizeOf(result);
                bool lacksKeys = request.Ahead!.Keys.Count > 0 && result.Ahead.Count == 0;
                return lacksKeys && bytes < request.Ahead.MaxBytes ? result with { CutToBytes = bytes } : result;
            }
            catch (TooManyRequestsException e)
                when (link is not null && !e.IsTooLarge && WaitsForRoom(link, failures))
            {
                link.Reject(share, bytes);
            }
            catch (RequestTimeoutException) when (link is not null && (bytes > MinBytes || request.Limit > 1))
            {
                // A timeout on an idle link is an outage, so it reaches the caller. The first retry is an exception,
                // since it may have waited behind the abandoned part.
                bool followsBusy = wasBusy;
                wasBusy = link.WasBusyDuring(share);
                if (!wasBusy && !followsBusy)
                {
                    throw;
                }

                link.Reject(share, bytes);
            }
            finally
            {
                Memory.Add(-bytes);
                link?.End(share, arrived);
            }

            wanted = Math.Max(MinBytes, bytes / Growth);
            request = request with { Limit = (request.Limit + Growth - 1) / Growth };
            await Task.Delay(Backoff.After(failures), link.Clock, token).ConfigureAwait(false);
        }
    }
}
