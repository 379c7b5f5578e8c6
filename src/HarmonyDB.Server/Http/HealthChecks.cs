using System.Globalization;
using System.Text;
using HarmonyDB.Client;
using Microsoft.AspNetCore.Http;

namespace HarmonyDB.Server.Http;

/// <summary>
/// The health checks under etcd's names, and <c>/livez</c> and <c>/readyz</c>, which run them as etcd does since
/// 3.5.11.
/// </summary>
internal sealed class HealthChecks
{
    private const string DataCorruption = "data_corruption";
    private const string SerializableRead = "serializable_read";
    private const string LinearizableRead = "linearizable_read";
    private const string NonLearner = "non_learner";

    private static readonly byte[] HealthKey = "health"u8.ToArray();

    private readonly IHarmonyDb _database;
    private readonly TimeSpan _timeout;

    public HealthChecks(IHarmonyDb database, TimeSpan timeout)
    {
        _database = database;
        _timeout = timeout;
    }

    /// <summary>
    /// The checks of a path: all of <c>/livez</c> or <c>/readyz</c>, or the one named below it. None for any other
    /// path.
    /// </summary>
    public static IReadOnlyList<string> Of(string path)
    {
        var (checks, name) = path.Split('/') switch
        {
            ["", "livez", .. var below] => ((string[])[SerializableRead], below),
            ["", "readyz", .. var below] => ([DataCorruption, SerializableRead, LinearizableRead, NonLearner], below),
            _ => ([], []),
        };
        return name.Length switch
        {
            0 => checks,
            1 => checks.Where(check => check == name[0]).ToArray(),
            _ => [],
        };
    }

    /// <summary>
    /// Runs the checks that <c>?exclude=</c> does not name. The response has a line for each if one failed, or with
    /// <c>?verbose</c>.
    /// </summary>
    public async Task HandleAsync(HttpContext http, IReadOnlyList<string> checks)
    {
        var lines = new StringBuilder();
        var isHealthy = true;
        foreach (var check in checks.Except(http.Request.Query["exclude"]))
        {
            var reason = check is DataCorruption or NonLearner
                ? await CheckStatusAsync(check, http.RequestAborted)
                : await WhyNotReadableAsync(check == SerializableRead, http.RequestAborted);
            isHealthy &= reason is null;
            lines.Append(
                CultureInfo.InvariantCulture,
                $"{(reason is null ? $"[+]{check} ok" : $"[-]{check} failed: {reason}")}\n");
        }

        var text = !isHealthy ? lines.ToString() : http.Request.Query.ContainsKey("verbose") ? $"{lines}ok\n" : "ok\n";
        http.Response.StatusCode = isHealthy ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;
        http.Response.ContentType = "text/plain; charset=utf-8";
        await http.Response.WriteAsync(text, http.RequestAborted);
    }

    /// <summary>
    /// Why the node cannot serve a local or a linearizable read; null if it can or, for a local read, will recover by
    /// itself.
    /// </summary>
    public async Task<string?> WhyNotReadableAsync(bool isLocal, CancellationToken aborted)
    {
        BackgroundWork.Begin();
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        deadline.CancelAfter(_timeout);
        try
        {
            await _database.RangeAsync(
                new RangeRequest(HealthKey) { Limit = 1, KeysOnly = true, Serializable = isLocal }, deadline.Token);

            // The only copy of a restored database is readable, but takes no writes. So is a lone node on a bad disk.
            return !isLocal && _database is HarmonyDb member
                ? member.Serving.WhyWritesWait ?? await member.FindDiskProblemAsync(aborted)
                : null;
        }
        catch (OperationCanceledException) when (!aborted.IsCancellationRequested)
        {
            return $"no {(isLocal ? "local" : "linearizable")} read within {_timeout.TotalMilliseconds:0} ms";
        }
        catch (RequestTimeoutException) when (isLocal)
        {
            // It is rebuilding its store or catching up. A restart would only make it start over.
            return null;
        }
        catch (HarmonyException exception)
        {
            return exception.Message;
        }
    }

    /// <summary>etcd's text for the first alarm of any member that is not excluded; null if there is none.</summary>
    public async Task<string?> FindAlarmAsync(IEnumerable<string?> excluded, CancellationToken aborted)
    {
        try
        {
            var status = await _database.StatusAsync(aborted);
            var alarms = status.Alarms.Select(alarm => alarm.Kind.ToString().ToUpperInvariant());
            return alarms.Except(excluded).FirstOrDefault() is { } name ? $"ALARM {name}" : null;
        }
        catch (HarmonyException)
        {
            // The read that follows decides.
            return null;
        }
    }

    private async Task<string?> CheckStatusAsync(string check, CancellationToken aborted)
    {
        try
        {
            var status = await _database.StatusAsync(aborted);
            if (check == NonLearner)
            {
                return status.Members.Any(member => member.Id == status.Header.MemberId && member.IsLearner)
                    ? "not supported for learner"
                    : null;
            }

            // Unlike in etcd, the other members continue when one member's state is corrupt. Under an alarm raised on
            // request all reject writes, but still serve reads.
            return status.Alarms.Any(
                    alarm => alarm.Kind == AlarmKind.Corrupt && alarm.MemberId == status.Header.MemberId)
                ? "alarm activated: CORRUPT"
                : null;
        }
        catch (HarmonyException exception)
        {
            return exception.Message;
        }
    }
}
