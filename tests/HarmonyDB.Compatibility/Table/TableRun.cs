using System.Runtime.CompilerServices;
using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Compatibility;

/// <summary>Runs the table on one node, and records the result of each row.</summary>
internal static class TableRun
{
    /// <summary>Begins the result of a row that could not store its data.</summary>
    public const string Refused = "refused: ";

    /// <summary>The same for a row that is meant to be refused.</summary>
    public const string RefusedAsIntended = "refused as intended: ";

    /// <summary>Begins the result of a row that could not use its data.</summary>
    public const string Failed = "failed: ";

    private static readonly TimeSpan RowTimeout = TimeSpan.FromSeconds(60);

    private static readonly JsonSerializerOptions Json =
        new() { IncludeFields = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Runs the rows of a release. If the directory exists, only those that have their data in it.</summary>
    public static async Task RunAsync(Version release, NodeSettings node, string resultsFile)
    {
        bool hasData = Directory.Exists(node.Directory);
        RowSet[] sets =
        [
            .. typeof(RowSet).Assembly.GetTypes().Where(type => type.IsSubclassOf(typeof(RowSet)) && !type.IsAbstract)
                .Select(type => (RowSet)Activator.CreateInstance(type)!).Where(set => set.Since <= release)
                .OrderBy(set => set.Since).ThenBy(set => set.GetType().Name, StringComparer.Ordinal),
        ];
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        Array.ForEach(sets, set => set.AddServices(builder.Services, node, sets));
        using IHost host = builder.Build();
        await host.StartAsync();

        Dictionary<string, string> results = [];
        foreach (RowSet set in sets)
        {
            set.Services = host.Services;
            foreach (Row row in set.Rows().Where(row => row.StoresData || !hasData))
            {
                results.Add(row.Name, await ResultOfAsync(row, hasData));
            }
        }

        await host.StopAsync();
        await File.WriteAllTextAsync(resultsFile, JsonSerializer.Serialize(results));
    }

    private static async Task<string> ResultOfAsync(Row row, bool hasData)
    {
        try
        {
            if (!hasData)
            {
                await row.Store().WaitAsync(RowTimeout);
                hasData = true;
            }

            return Show(await row.Observe().WaitAsync(RowTimeout));
        }
        catch (Exception e)
        {
            // The message is no part of the result: it may improve.
            Console.WriteLine($"{row.Name}: {e.Message.ReplaceLineEndings(" ")}");
            return (hasData ? Failed : row.IsRefused ? RefusedAsIntended : Refused) + e.GetType().Name;
        }
    }

    private static string Show(object? observed) => observed is ITuple tuple
        ? $"({string.Join(", ", Enumerable.Range(0, tuple.Length).Select(i => Show(tuple[i])))})"
        : JsonSerializer.Serialize(observed, Json);
}
