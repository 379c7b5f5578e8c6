using System.CommandLine;
using HarmonyDB.Cli.Commands.Keys;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary>A persistence id that a command needs.</summary>
internal static class PersistenceId
{
    public static Argument<string> NewArgument()
    {
        var argument = new Argument<string>("ID") { Description = "The persistence id." };
        argument.Validators.Add(result =>
        {
            if (result.Tokens is [var id] && Problem("ID", id.Value) is { } problem)
            {
                result.AddError(problem);
            }
        });
        return argument;
    }

    /// <summary>What is wrong with the value of an argument or an option; null for nothing.</summary>
    public static string? Problem(string name, string id)
    {
        if (id is "")
        {
            return $"{name} is empty.";
        }

        return KeyArguments.IsDamaged(id) ? $"{name} has bytes that are not UTF-8, or U+FFFD." : null;
    }

    /// <summary>Describes an id that has events or snapshots, or had events; null for any other.</summary>
    public static async Task<StreamInfo?> TryFindAsync(IEventStreams streams, string id, CancellationToken token)
    {
        StreamInfo stream = await streams.GetAsync(id, token);
        return stream.HighestSequenceNumber > 0 || await streams.ListSnapshotsAsync(id, new(), token).AnyAsync(token)
            ? stream
            : null;
    }

    /// <exception cref="CommandException">There is no such id.</exception>
    public static async Task<StreamInfo> FindAsync(IEventStreams streams, string id, CancellationToken token) =>
        await TryFindAsync(streams, id, token) ?? throw NotFound(id);

    public static CommandException NotFound(string id) =>
        new(ExitCode.NotFound, $"{ByteText.Excerpt(id)} has no events and no snapshots", "harmony journal ids");
}
