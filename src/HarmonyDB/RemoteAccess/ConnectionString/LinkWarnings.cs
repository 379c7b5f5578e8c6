using HarmonyDB.Telemetry;

namespace HarmonyDB.RemoteAccess;

/// <summary>Logs what an operator must correct in the links of a connection string, each problem once.</summary>
internal sealed class LinkWarnings(IReadOnlyDictionary<string, ServerLink> links, NodeLog log)
{
    private (string Endpoint, string Text)[] _rejections = [];
    private string? _loggedRefusal;
    private bool _hasWarnedOfSizeLimit;

    /// <summary>Logs the problems that are new since the last call.</summary>
    public void Tick(IEnumerable<MemberChannel> channels)
    {
        LogNewRejections();
        LogRefusedDatabase(channels);
        WarnOfSizeLimit();
    }

    private void LogNewRejections()
    {
        (string Endpoint, string Text)[] current =
        [
            .. from link in links.Values
               let failure = link.Failure
               where failure is { NeedsOperator: true }
               select (link.Endpoint, failure.Text),
        ];
        foreach ((string endpoint, string text) in current.Except(_rejections))
        {
            log.ServerRejected(endpoint, text);
        }

        _rejections = current;
    }

    // Once for each cluster: the link to it keeps reconnecting.
    private void LogRefusedDatabase(IEnumerable<MemberChannel> channels)
    {
        if (channels.FirstOrDefault(channel => channel.Refusal is not null) is { Refusal: { } refusal } refused
            && refusal != _loggedRefusal)
        {
            _loggedRefusal = refusal;
            log.ServerRejected(links[refused.Address].Endpoint, refusal);
        }
    }

    private void WarnOfSizeLimit()
    {
        if (!_hasWarnedOfSizeLimit && links.Values.FirstOrDefault(link => link.MeetsSizeLimit) is { } limited)
        {
            _hasWarnedOfSizeLimit = true;
            log.DoubtfulSetting(
                $"The streams to {limited.Endpoint} keep ending during large writes, which makes those slow. A proxy "
                + "may limit the size of a request, as with HTTP status 413. In nginx, set client_max_body_size 0.");
        }
    }
}
