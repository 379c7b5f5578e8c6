using System.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Configuration;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Cli.CommandLine;

/// <summary>The options that name the user, as those of etcdctl.</summary>
internal sealed class LoginOptions(CommandHost host)
{
    private const string UserVariable = "HARMONY_USER";
    private const string PasswordVariable = "HARMONY_PASSWORD";
    private const string TransportVariable = "HARMONY_INSECURE_TRANSPORT";

    private readonly Option<string?> _user = new("--user")
    {
        Description = $"The user to log in as. Without a password, a terminal asks for it. [env: {UserVariable}]",
        HelpName = "NAME[:PASSWORD]",
        Recursive = true,
    };

    private readonly Option<string?> _password = new("--password")
    {
        Description = $"The user's password. Other processes can see arguments. [env: {PasswordVariable}]",
        HelpName = "PASSWORD",
        Recursive = true,
    };

    private readonly Option<bool> _insecure = new("--insecure-transport")
    {
        Description = $"Allows passwords in clear text beyond loopback. [env: {TransportVariable}=on]",
        Recursive = true,
    };

    // A command may connect several times, and must ask only once.
    private string? _typed;

    /// <summary>All of them.</summary>
    public Option[] All => [_user, _password, _insecure];

    /// <summary>Whether passwords may go in clear text beyond loopback. A server's own variable says so too.</summary>
    public bool IsInsecure(ParseResult result) =>
        result.GetValue(_insecure) || IsOn(TransportVariable) || IsOn("HARMONY_INSECURE");

    /// <summary>The credentials; null if no user is named.</summary>
    /// <exception cref="CommandException">The name or the password is missing.</exception>
    public UserCredentials? Read(ParseResult result)
    {
        string? password = result.GetValue(_password);
        string? user = result.GetValue(_user) ?? Variable(UserVariable);
        if (user is null && password is null)
        {
            return null;
        }

        // With --password the name is taken whole, so that it may have a colon.
        if (password is null && user?.Split(':', 2) is [var name, var inline])
        {
            user = name;
            password = inline;
        }

        if (string.IsNullOrEmpty(user))
        {
            throw new CommandException(ExitCode.Usage, "no user is named", "--user NAME");
        }

        password ??= Variable(PasswordVariable) ?? (_typed ??= host.Terminal.IsInputInteractive
            ? host.Terminal.ReadSecret($"Password of {user}: ")
            : throw new CommandException(
                ExitCode.Usage, $"the password of {user} is missing",
                $"{PasswordVariable}, --password or --user NAME:PASSWORD"));
        return new UserCredentials(user, password);
    }

    private bool IsOn(string variable) => SettingValues.ParseSwitch(Variable(variable) ?? "") == true;

    private string? Variable(string name) => host.EnvironmentVariable(name) is { Length: > 0 } value ? value : null;
}
