using System.Data.Common;
using System.Text;
using Google.Protobuf;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;

namespace HarmonyDB.Cli.Commands.Auth;

/// <summary><c>harmony user add --application</c>: a user, and a role of the same name.</summary>
/// <remarks>
/// The role is complete before the user is added. So a second run can tell what a first one has left from a user or
/// role that was made for something else.
/// </remarks>
/// <param name="client">The cluster.</param>
/// <param name="user">The new user.</param>
/// <param name="journals">The journals that it reads and writes.</param>
internal sealed class ApplicationUser(EtcdClient client, AuthUserAddRequest user, IEnumerable<string> journals)
{
    private readonly JournalPermission[] _journals =
    [
        .. from name in journals.Distinct()
           select new JournalPermission { PermType = JournalPermission.Types.Type.Readwrite, Journal = name },
    ];

    private string Name => user.Name;

    /// <summary>Makes what is missing.</summary>
    /// <exception cref="CommandException">The name is taken. Nothing was changed.</exception>
    public async Task<AuthResult> AddAsync(IEnumerable<Uri> endpoints, CancellationToken token)
    {
        bool isEnabled = (await client.AuthStatusAsync(new(), token)).Enabled;
        string[] users = [.. (await client.UserListAsync(new(), token)).Users];
        bool hasUser = users.Contains(Name);
        bool hasRole = (await client.RoleListAsync(new(), token)).Roles.Contains(Name);
        string? conflict = await FindConflictAsync(hasRole, hasUser, users, token);
        if (conflict is not null)
        {
            throw new CommandException(
                ExitCode.Failed,
                $"the name {ByteText.Excerpt(Name)} is taken: {conflict}",
                "another name; harmony role grant-journal and grant-permission change a role that exists");
        }

        await (hasRole ? Task.CompletedTask : client.RoleAddAsync(new() { Name = Name }, token));
        foreach (JournalPermission journal in _journals)
        {
            await RoleJournals.ChangeAsync(client.RoleGrantJournalAsync(new() { Role = Name, Perm = journal }, token));
        }

        foreach (Permission keys in ApplicationGrants.Keys)
        {
            await client.RoleGrantPermissionAsync(new() { Name = Name, Perm = keys }, token);
        }

        await (hasUser ? Task.CompletedTask : client.UserAddAsync(user, token));
        await client.UserGrantRoleAsync(new() { User = Name, Role = Name }, token);
        string outcome = hasUser ? $"user {Name} exists, and keeps its password; harmony user passwd changes it"
            : $"user {Name} added, with the {(hasRole ? "existing, unused" : "new")} role {Name}";
        return Report(outcome, ConnectionString(endpoints), isNew: !hasUser, isEnabled);
    }

    private async Task<string?> FindConflictAsync(bool hasRole, bool hasUser, string[] users, CancellationToken token)
    {
        if (Name == "root")
        {
            return "it is the administrator's";
        }

        if (hasRole)
        {
            return await ConflictWithRoleAsync(users, token);
        }

        return hasUser ? "a user has it" : null;
    }

    // Null if an earlier run of this command can have left the role and its users as they are.
    private async Task<string?> ConflictWithRoleAsync(string[] users, CancellationToken token)
    {
        HashSet<IMessage> granted =
        [
            .. (await client.RoleGetAsync(new() { Role = Name }, token)).Perm,
            .. await RoleJournals.ListAsync(client, Name, token),
        ];
        IMessage[] wanted = [.. ApplicationGrants.Keys, .. _journals];
        if (users.Contains(Name) ? !granted.SetEquals(wanted) : !granted.IsSubsetOf(wanted))
        {
            return "a role with other permissions has it";
        }

        foreach (string other in users)
        {
            string[] roles = [.. (await client.UserGetAsync(new() { Name = other }, token)).Roles];
            if (other == Name && roles.Any(role => role != Name))
            {
                return "a user with other roles has it";
            }

            if (other != Name && roles.Contains(Name))
            {
                return $"a role of the user {ByteText.Excerpt(other)} has it";
            }
        }

        return null;
    }

    private string ConnectionString(IEnumerable<Uri> endpoints)
    {
        var text = new StringBuilder();
        DbConnectionStringBuilder.AppendKeyValuePair(
            text, "Endpoints", string.Join(',', endpoints.Select(url => $"{url.Scheme}://{url.Authority}")));
        if (!user.Options.NoPassword)
        {
            DbConnectionStringBuilder.AppendKeyValuePair(text, "Username", Name);
            if (endpoints.Any(ClearTextPasswords.IsExposed))
            {
                DbConnectionStringBuilder.AppendKeyValuePair(text, "Insecure", "true");
            }
        }

        return text.ToString();
    }

    private AuthResult Report(string outcome, string connectionString, bool isNew, bool isEnabled) => new(
        terminal =>
        {
            string secret = user.Options.NoPassword ? ";CertificateFile=...;KeyFile=..." : ";Password=...";
            terminal.WriteLine(ByteText.ForLine(outcome));
            terminal.WriteLine(ByteText.ForLine(connectionString));
            terminal.WriteRemark($"add {secret} to this connection string, and ;CaFile=... for a private CA");
            if (!isEnabled)
            {
                terminal.WriteRemark("warning: every client may do everything until you run harmony auth enable");
            }
        },
        json =>
        {
            json.WriteBoolean("added", isNew);
            json.WriteString("connectionString", connectionString);
        });
}
