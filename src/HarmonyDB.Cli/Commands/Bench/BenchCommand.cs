using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Cli.Commands.Bench;

/// <summary><c>harmony bench</c>: measures the throughput and latency of a cluster.</summary>
internal sealed class BenchCommand(CommandHost host, GlobalOptions globals) : ICommand
{
    private static readonly (string Name, double Share)[] Percentiles = [("p50", 0.5), ("p99", 0.99), ("max", 1)];

    private readonly Argument<string[]> _operations =
        new("OPERATION") { Description = "What to measure. Default: both." };
    private readonly Option<int> _clients = Number("--clients", "The number of requests in flight.", 64, 1, 4096);
    private readonly Option<int> _keys = Number("--keys", "The number of distinct keys.", 1000, 1, 10_000_000);
    private readonly Option<int> _valueSize = Number("--value-size", "The size of a value in bytes.", 256, 0, 16 << 20);
    private readonly Option<TimeSpan> _duration =
        Durations.Option("--duration", "How long each operation runs. [default: 10s]");

    private readonly Option<bool> _serializable = new("--serializable")
    {
        Description = "Read from the node's local state instead of linearizably.",
    };

    /// <inheritdoc/>
    public string[] Examples => ["harmony bench", "harmony bench put --clients 256 --duration 30s"];

    /// <inheritdoc/>
    public string Notes =>
        "It writes keys under harmony-bench/ and deletes them at the end; their history stays until the next "
        + "compaction. The exit code is 1 if any request failed.";

    /// <inheritdoc/>
    public Command Describe()
    {
        _operations.AcceptOnlyFromAmong("put", "get");
        return new Command("bench", "Measure the throughput and latency of puts and gets.")
        {
            _operations, _clients, _duration, _keys, _valueSize, _serializable,
        };
    }

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        using HarmonyDbClient client = globals.Connect(arguments);
        await client.StatusAsync(cancellationToken);
        var workload = new Workload(
            client, arguments.GetValue(_clients), arguments.GetValue(_keys), arguments.GetValue(_valueSize));
        TimeSpan duration = arguments.GetValue(_duration, TimeSpan.FromSeconds(10));
        bool serializable = arguments.GetValue(_serializable);
        var results = new List<(string Name, Workload.Measurement Run)>();
        try
        {
            await ProgressDisplay.SpinAsync(host.Terminal, "writing the keys", async () =>
            {
                await workload.FillAsync(cancellationToken);
                return true;
            });
            foreach (string name in arguments.GetValue(_operations) is [_, ..] given ? given : ["put", "get"])
            {
                Func<int, Task> operation = name == "put"
                    ? key => workload.PutAsync(key, cancellationToken)
                    : key => workload.GetAsync(key, serializable, cancellationToken);
                results.Add((name, await ProgressDisplay.RunAsync(
                    host.Terminal,
                    name,
                    (long)duration.TotalMilliseconds,
                    report => workload.MeasureAsync(operation, duration, report),
                    "requests")));
            }
        }
        finally
        {
            await DeleteAsync(workload);
        }

        Print(results, globals.Format(arguments));
        return results.Select(result => result.Run.FirstError).OfType<string>().FirstOrDefault() is { } error
            ? throw new CommandException(
                ExitCode.Failed, $"some requests failed; the first: {error}", "fewer --clients")
            : ExitCode.Success;
    }

    private static Option<int> Number(string name, string description, int standard, int min, int max)
    {
        var option = new Option<int>(name)
        {
            Description = description,
            HelpName = "N",
            DefaultValueFactory = _ => standard,
        };
        option.Expect(number => number >= min && number <= max, $"{name} must be {min} to {max}.");
        return option;
    }

    private async Task DeleteAsync(Workload workload)
    {
        try
        {
            await workload.DeleteAsync();
        }
        catch (HarmonyException)
        {
            host.Terminal.WriteRemark(
                $"warning: keys may be left; remove them with harmony del --prefix {workload.Prefix}");
        }
    }

    private void Print(List<(string Name, Workload.Measurement Run)> results, OutputFormat format)
    {
        if (format == OutputFormat.Table)
        {
            host.Terminal.WriteTable(
                ["operation", ">requests", ">per second", .. Percentiles.Select(p => $">{p.Name} ms"), ">errors"],
                results.Select(result => (string[])
                [
                    result.Name, ByteText.Number(result.Run.Latencies.Count), ByteText.Number(result.Run.Rate),
                    .. Percentiles.Select(p => $"{result.Run.Latencies.Percentile(p.Share):0.00}"),
                    ByteText.Number(result.Run.Errors),
                ]));
            return;
        }

        host.Terminal.WriteLine(JsonReport.Write(json => JsonReport.Objects(json, "results", results, result =>
        {
            json.WriteString("operation", result.Name);
            JsonReport.Number(json, "requests", result.Run.Latencies.Count);
            JsonReport.Number(json, "errors", result.Run.Errors);
            json.WriteNumber("per_second", result.Run.Rate);
            foreach ((string name, double share) in Percentiles)
            {
                json.WriteNumber($"{name}_ms", Math.Round(result.Run.Latencies.Percentile(share), 3));
            }
        })));
    }
}
