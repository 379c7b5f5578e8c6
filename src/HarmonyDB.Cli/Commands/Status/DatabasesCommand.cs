using System.CommandLine;
using System.Text.Json;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;

namespace HarmonyDB.Cli.Commands.Status;

/// <summary><c>harmony databases</c>.</summary>
internal sealed class DatabasesCommand(CommandHost host, GlobalOptions globals) : ICommand
{
    public string[] Examples => ["harmony databases", "harmony status --database orders"];

    public string Notes => "An application serves each of its databases at a port of its own. Any of them lists all, "
        + "without a login.";

    public Command Describe() => new("databases", "List the databases of each node, and their URLs.");

    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        var databases = (await globals.ListDatabasesAsync(arguments, cancellationToken)).Select(database => new
        {
            name = database.Name,
            url = database.Url?.GetLeftPart(UriPartial.Authority),
            node = database.Node.Authority,
            holds_data = database.HoldsData,
        });
        if (globals.Format(arguments) == OutputFormat.Json)
        {
            host.Terminal.WriteLine(JsonSerializer.Serialize(new { databases }));
        }
        else
        {
            host.Terminal.WriteTable(
                ["database", "url", "node", "holds data"],
                databases.Select(IReadOnlyList<string> (row) =>
                    [DatabaseLookup.Label(row.name), row.url ?? "none", row.node, row.holds_data ? "yes" : "no"]));
        }

        return ExitCode.Success;
    }
}
