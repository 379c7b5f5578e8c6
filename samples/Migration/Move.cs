using Akka.Configuration;
using HarmonyDB.Configuration;
using HarmonyDB.Persistence;
using Npgsql;

namespace HarmonyDB.Samples.Migration;

/// <summary>The tool: it gives <see cref="HarmonyMove"/> the settings of one journal and its snapshot store.</summary>
internal static class Move
{
    /// <summary>Copies what the directory lacks, and verifies it. Returns the exit code.</summary>
    public static Task<int> InAsync(MoveOptions options) => RunAsync(options, []);

    /// <summary>Copies one of the directory's journals into empty tables, and verifies it.</summary>
    public static async Task<int> OutAsync(MoveOptions options)
    {
        int exitCode = await RunAsync(options, ["back"]);
        if (exitCode != 0 && options.Journal is null)
        {
            Console.Error.WriteLine("This tool takes one journal at a time: --journal NAME, or --journal ''.");
        }

        return exitCode;
    }

    /// <summary>Compares the two, and changes neither.</summary>
    public static Task<int> VerifyAsync(MoveOptions options) => RunAsync(options, ["verify"]);

    private static async Task<int> RunAsync(MoveOptions options, List<string> args)
    {
        args.AddRange("--data-dir", options.Directory);
        args.AddRange(options.Journal is null ? [] : ["--only", "sql", "--journal", $"sql={options.Journal}"]);
        args.AddRange(string.Join(',', options.Skipped) is [_, ..] names ? ["--skip", names] : []);
        args.AddRange(options.Compress ? ["--compress"] : []);
        int exitCode = await HarmonyMove.RunAsync(SettingsOf(options), args);
        if (exitCode == 0)
        {
            Console.WriteLine("Equal, as verified against the tables: all events and snapshots");
        }

        return exitCode;
    }

    // The chosen plugins under the name "sql", with the connection string of the command line.
    private static Config SettingsOf(MoveOptions options)
    {
        Config file = options.ConfigFile is null ? Config.Empty : HarmonyConfig.Load(options.ConfigFile);
        if (options.Plugin is not (null or "sql") && !file.HasPath($"akka.persistence.journal.{options.Plugin}"))
        {
            throw new InvalidOperationException($"The file of --config has no journal {options.Plugin}.");
        }

        Config journal = SectionOf(file, "journal", options.Plugin);
        Config snapshots = SectionOf(file, "snapshot-store", options.Plugin);
        string given = PlaceOf(options.Postgres)!;
        string configured = PlaceOf(journal.GetString("connection-string")) ?? given;
        Console.Write(configured == given ? "" : $"This run uses {given}, and the file has {configured}.\n");
        if ((PlaceOf(snapshots.GetString("connection-string")) ?? configured) != configured)
        {
            throw new InvalidOperationException(
                "The snapshot store's connection-string is not the journal's. Use WithHarmonyMove in the application.");
        }

        if (file.GetString("akka.persistence.snapshot-store.plugin") is [_, ..] other && !IsSql(file, other)
            && !other.Contains("harmony", StringComparison.Ordinal))
        {
            Console.WriteLine($"Not copied: the snapshots of {other}, which is another plugin.");
        }

        Config connection = HarmonyConfig.Parse($"""
            connection-string = {System.Text.Json.JsonSerializer.Serialize(options.Postgres)}
            provider-name = PostgreSQL, auto-initialize = on
            """);
        return HarmonyConfig.Parse("akka.persistence.snapshot-store.plugin = akka.persistence.snapshot-store.sql")
            .WithFallback(AsPlugin(connection.WithFallback(journal), "journal"))
            .WithFallback(AsPlugin(connection.WithFallback(snapshots), "snapshot-store"));
    }

    // A journal without a snapshot store of its own shares the default one.
    private static Config SectionOf(Config file, string kind, string? plugin)
    {
        if (plugin is not null && file.GetConfig($"akka.persistence.{kind}.{plugin}") is { IsEmpty: false } own)
        {
            return own;
        }

        string path = file.GetString($"akka.persistence.{kind}.plugin") is [_, ..] chosen && IsSql(file, chosen)
            ? chosen
            : $"akka.persistence.{kind}.sql";
        return file.GetConfig(path) ?? Config.Empty;
    }

    private static bool IsSql(Config file, string path) =>
        path.EndsWith(".sql", StringComparison.Ordinal) || file.HasPath($"{path}.provider-name");

    private static Config AsPlugin(Config section, string kind) =>
        section.Root.AtKey("sql").Root.AtKey(kind).Root.AtKey("persistence").Root.AtKey("akka");

    private static string? PlaceOf(string? connection) =>
        connection is [_, ..] && new NpgsqlConnectionStringBuilder(connection) is var parts
            ? $"{parts.Host}:{parts.Port}/{parts.Database}/{parts.SearchPath}"
            : null;
}
