using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;

namespace HarmonyDB.Testing;

/// <summary>Turns authentication on, with a user who has the grants of <c>harmony user add --application</c>.</summary>
public sealed class ApplicationLogin : IDisposable
{
    private const string User = "application";
    private const string Password = "secret";

    private readonly EtcdClient _root;

    private ApplicationLogin(string servers) => _root = new EtcdClient(EtcdClientOptions.Parse(servers) with
    {
        Credentials = new UserCredentials("root", Password),
        RequestTimeout = TimeSpan.FromMinutes(1),
        ConnectTimeout = TimeSpan.FromMinutes(1),
    });

    /// <summary>A connection string with the user's login added.</summary>
    public static string For(string servers) => $"{servers};Username={User};Password={Password}";

    /// <summary>Adds the user, with the default journal and these, to the servers of a connection string.</summary>
    public static async Task<ApplicationLogin> AddAsync(string servers, params string[] journals)
    {
        var login = new ApplicationLogin(servers);
        EtcdClient root = login._root;
        foreach (string name in (string[])["root", User])
        {
            await root.RoleAddAsync(new() { Name = name });
            await root.UserAddAsync(new() { Name = name, Password = Password });
            await root.UserGrantRoleAsync(new() { User = name, Role = name });
        }

        await Task.WhenAll(
            ApplicationGrants.Keys.Select(keys => root.RoleGrantPermissionAsync(new() { Name = User, Perm = keys })));
        await Task.WhenAll(journals.Append("").Select(login.GrantAsync));
        await root.AuthEnableAsync(new());
        return login;
    }

    /// <summary>Adds the user to a cluster, and restarts its node a1 with the login.</summary>
    public static async Task LogInAsync(TestCluster cluster)
    {
        await cluster.StopAsync("a1");
        using ApplicationLogin login = await AddAsync(cluster.ConnectionStringOf("a1"));
        await StartNodeAsync(cluster);
    }

    /// <summary>Starts a cluster's node a1 with the login.</summary>
    public static Task<TestNode> StartNodeAsync(TestCluster cluster) =>
        cluster.StartNodeAsync("a1", $"harmony.connection-string = \"{For(cluster.ConnectionStringOf("a1"))}\"");

    /// <summary>Lets the user read and write another journal.</summary>
    public Task GrantAsync(string journal) => _root.RoleGrantJournalAsync(new()
    {
        Role = User,
        Perm = new JournalPermission { PermType = JournalPermission.Types.Type.Readwrite, Journal = journal },
    });

    /// <summary>Lets the user repair its journals.</summary>
    public async Task AllowRepairsAsync()
    {
        const string Role = "journal-repair";
        if (!(await _root.RoleListAsync(new())).Roles.Contains(Role))
        {
            await _root.RoleAddAsync(new() { Name = Role });
            await _root.UserGrantRoleAsync(new() { User = User, Role = Role });
        }
    }

    public void Dispose() => _root.Dispose();
}
