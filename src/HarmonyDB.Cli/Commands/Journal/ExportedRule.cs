using System.Text.Json.Serialization;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary>A rule in an export. Its names are part of the format.</summary>
internal sealed record ExportedRule
{
    public required string? Name { get; init; }

    public required string? StreamPrefix { get; init; }

    [JsonNumberHandling(JsonNumberHandling.Strict)]
    public required int MinVersion { get; init; }

    /// <summary>Whether it had seen all events. Otherwise the writers were waiting for its adoption.</summary>
    public required bool Active { get; init; }

    /// <summary>What is wrong with it; null if nothing is.</summary>
    [JsonIgnore]
    public string? Problem => Name is null || StreamPrefix is null
        ? "a rule needs a name and a stream_prefix"
        : RuleLayout.Problem(Name, StreamPrefix, MinVersion);

    public static ExportedRule Of(JournalRuleStatus rule) => new()
    {
        Name = rule.Name,
        StreamPrefix = rule.StreamPrefix,
        MinVersion = rule.MinVersion,
        Active = rule.State == JournalRuleState.Active,
    };
}
