using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Sql;

/// <summary>The table <c>keys</c>.</summary>
internal sealed record KeysTable(SqlSource Source) : SqlTable(
    "keys",
    "keys",
    "key TEXT, value TEXT, create_revision INTEGER, mod_revision INTEGER, version INTEGER, lease INTEGER")
{
    private const int FirstPageKeys = 16;
    private const int MaxPageKeys = 512;
    private const int PageBytes = 1 << 20;

    private RangeRequest All => Source.Prefix is []
        ? new(new byte[] { 0 }, new byte[] { 0 })
        : new(Source.Prefix, RangeEnd.OfPrefix(Source.Prefix));

    public override async Task<long> CountAsync(CancellationToken cancellationToken) =>
        (await Source.Keys.RangeAsync(All with { CountOnly = true }, cancellationToken)).Count;

    public override async Task<string?> ReadAsync(SqlStatement row, Action endRow, CancellationToken cancellationToken)
    {
        RangeRequest next = All with { Limit = FirstPageKeys, WithoutCount = true };
        while (true)
        {
            RangeResult page;
            try
            {
                page = await Source.Keys.RangeAsync(next, cancellationToken);
            }
            catch (TooManyRequestsException e) when (e.IsTooLarge && next.Limit > 1)
            {
                next = next with { Limit = 1 };
                continue;
            }

            foreach (KeyValue pair in page.KeyValues)
            {
                row.Add(pair.Key.Span).Add(pair.Value.Span).Add(pair.CreateRevision).Add(pair.ModRevision)
                    .Add(pair.Version).Add(pair.Lease == 0 ? null : pair.Lease);
                endRow();
            }

            if (!page.More)
            {
                return null;
            }

            int largest = page.KeyValues.Max(pair => pair.Key.Length + pair.Value.Length);
            long limit = Math.Clamp(Math.Min(4 * next.Limit, PageBytes / largest), 1, MaxPageKeys);
            next = next with { Key = RangeEnd.JustAfter(page.KeyValues[^1].Key.Span), Limit = limit };
        }
    }
}
