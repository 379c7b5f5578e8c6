using System.Text.Json;

namespace HarmonyDB.Benchmarks.Links;

/// <summary>This program on one of the hosts, where it times the operations that the benchmark names.</summary>
internal sealed class CallerProcess(
    Zones? zones, int host, IEnumerable<string> arguments, CancellationToken cancellationToken) : IDisposable
{
    /// <summary>How long a call may take.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly LineProcess _process =
        new(zones?.Wrapper(host) ?? [], cancellationToken, [typeof(CallerProcess).Assembly.Location, .. arguments]);

    public int Host => host;

    /// <summary>In the process itself: serves requests until its input ends. It survives a failed call.</summary>
    public static async Task ServeAsync(Func<string, Task> call, Func<string, Task<double>> query)
    {
        while (await LineProcess.ReadCommandAsync() is { } line)
        {
            Request request = JsonSerializer.Deserialize<Request>(line)!;
            Response response;
            try
            {
                response = await RespondAsync(request).WaitAsync(request.Duration + Timeout);
            }
            catch (Exception exception)
            {
                response = new Response(Error: exception.ToString());
            }

            Console.WriteLine($"@{JsonSerializer.Serialize(response)}");
        }

        async Task<Response> RespondAsync(Request request) => request.Callers == 0
            ? new(Number: await query(request.Name))
            : new(await Calls.MeasureAsync(
                () => call(request.Name), request.Duration, request.Callers, request.MinCalls));
    }

    /// <summary>Repeats an operation. By default it is called once.</summary>
    public async Task<Calls> CallAsync(
        string operation, TimeSpan duration = default, int callers = 1, int minCalls = 1) =>
        (await AskAsync(new Request(operation, duration, callers, minCalls))).Calls!;

    public async Task<long> QueryAsync(string name) => (long)await MeasureAsync(name);

    public async Task<double> MeasureAsync(string name) => (await AskAsync(new Request(name))).Number;

    public void Signal(string name) => _process.Signal(name);

    public void Dispose() => _process.Dispose();

    private async Task<Response> AskAsync(Request request)
    {
        string line = await _process.AskAsync(JsonSerializer.Serialize(request))
            .WaitAsync(request.Duration + (2 * Timeout));
        Response response = JsonSerializer.Deserialize<Response>(line)!;
        return response.Error is null
            ? response
            : throw new InvalidOperationException($"'{request.Name}' failed: {response.Error}");
    }

    // A request without callers is a query.
    private sealed record Request(string Name, TimeSpan Duration = default, int Callers = 0, int MinCalls = 0);

    private sealed record Response(Calls? Calls = null, double Number = 0, string? Error = null);
}
