using System.CommandLine;
using System.Text.Json;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Cli.Commands.Auth;

/// <summary>
/// A command of <c>harmony user</c>, <c>role</c> or <c>auth</c>: it calls the Auth service and prints a result.
/// </summary>
/// <param name="host">Where it prints.</param>
/// <param name="globals">The options that select the cluster.</param>
/// <param name="syntax">Its name, description, arguments and options.</param>
/// <param name="example">A command line for its help.</param>
/// <param name="call">Makes the calls.</param>
internal sealed class AuthServiceCommand(
    CommandHost host,
    GlobalOptions globals,
    Command syntax,
    string example,
    Func<EtcdClient, ParseResult, CancellationToken, Task<AuthResult>> call) : ICommand
{
    /// <inheritdoc/>
    public string[] Examples => [example];

    /// <inheritdoc/>
    public string Notes { get; init; } = "";

    /// <inheritdoc/>
    public string UnknownOutcomeRemedy => "harmony user get, role get and auth status show whether it happened";

    /// <inheritdoc/>
    public Command Describe() => syntax;

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        using EtcdClient client = globals.ConnectEtcd(arguments);
        AuthResult result = await call(client, arguments, cancellationToken);
        if (globals.Format(arguments) == OutputFormat.Json)
        {
            host.Terminal.WriteLine(JsonReport.Write(result.WriteJson));
        }
        else
        {
            result.Print(host.Terminal);
        }

        return ExitCode.Success;
    }
}

/// <summary>The result of an <see cref="AuthServiceCommand"/>.</summary>
/// <param name="Print">Prints it for people.</param>
/// <param name="WriteJson">Writes the fields of its JSON object.</param>
internal sealed record AuthResult(Action<Terminal> Print, Action<Utf8JsonWriter> WriteJson)
{
    /// <summary>A change, once it has been made.</summary>
    public static async Task<AuthResult> OfAsync(Task change, string text)
    {
        await change;
        return new AuthResult(terminal => terminal.WriteLine(ByteText.ForLine(text)), _ => { });
    }

    /// <summary>Names, one on each line.</summary>
    public static AuthResult OfNames(string field, IReadOnlyList<string> names) => new(
        terminal =>
        {
            if (names.Count == 0)
            {
                terminal.WriteRemark($"no {field}");
            }

            foreach (string name in names)
            {
                terminal.WriteLine(ByteText.ForLine(name));
            }
        },
        json => JsonReport.Strings(json, field, names));
}
