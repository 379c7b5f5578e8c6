namespace HarmonyDB.Testing;

/// <summary>
/// Debian's PostgreSQL with its default settings, on free ports and in a temporary directory.
/// </summary>
public sealed class PostgresServer : IDisposable
{
    private const string Versions = "/usr/lib/postgresql";

    private readonly string _bin;
    private readonly string _directory;
    private readonly List<string> _started = [];
    private readonly Func<int, (string Address, IReadOnlyList<string> Wrapper)> _hosts;

    /// <summary>Creates a database, and starts the server.</summary>
    /// <param name="parent">Where to create its directory.</param>
    /// <param name="pem">The files for TLS with clients and standbys; null for none.</param>
    /// <param name="standbys">How many standbys to start. A commit waits until one of them has flushed it.</param>
    /// <param name="hosts">Each server's address and command prefix, the primary's at 0; null for loopback.</param>
    /// <exception cref="InvalidOperationException">It is not installed, or does not start.</exception>
    public PostgresServer(
        string parent, (string Certificate, string Key, string TrustedCa)? pem = null, int standbys = 0,
        Func<int, (string Address, IReadOnlyList<string> Wrapper)>? hosts = null)
    {
        _hosts = hosts ?? (_ => ("127.0.0.1", []));
        _bin = Programs
            ?? throw new InvalidOperationException(
                "PostgreSQL is not installed: apt-get install postgresql, or use --peer none.");
        _directory = Directory.CreateDirectory(Path.Combine(parent, $"harmony-postgres-{Guid.NewGuid():N}")).FullName;
        IReadOnlyList<int> ports = FreePorts.Take(1 + standbys);
        Port = ports[0];
        ConnectionString = $"Host={_hosts(0).Address};Port={ports[0]};Username=bench;Database=postgres";
        try
        {
            if (Environment.IsPrivilegedProcess)
            {
                SystemCommand.Run("chown", "postgres", _directory);
            }

            Run("initdb", "primary", "--auth=trust", "--username=bench", "--encoding=UTF8", "--no-sync");
            File.WriteAllText(
                PathOf("primary/pg_hba.conf"),
                $"{(pem is null ? "host" : "hostssl")} all,replication all {_hosts(0).Address}/24 trust\n");
            if (pem is { } tls)
            {
                RequireTls(tls.Certificate, tls.Key);
                ConnectionString += $";SSL Mode=VerifyFull;Root Certificate={tls.TrustedCa}";
            }

            Start("primary", ports[0], standbys > 0 ? "-c synchronous_standby_names='ANY 1 (*)'" : "");
            foreach ((int host, int port) in ports.Index().Skip(1))
            {
                BackUp($"{port}", "-R");
                Start($"{port}", port, "", host);
            }
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>The directory of the newest version's programs; null if PostgreSQL is not installed.</summary>
    public static string? Programs => (Directory.Exists(Versions) ? Directory.GetDirectories(Versions) : [])
        .Select(version => Path.Combine(version, "bin"))
        .Where(bin => File.Exists(Path.Combine(bin, "initdb")))
        .Max(StringComparer.Ordinal);

    public string ConnectionString { get; }

    /// <summary>The port of the server named <c>primary</c>.</summary>
    public int Port { get; }

    public string PathOf(string name) => Path.Combine(_directory, name);

    /// <summary>Starts the server whose data is in the directory of that name.</summary>
    public void Start(string server, int port, string settings, int host = 0)
    {
        settings += $" -p {port} -c listen_addresses={_hosts(host).Address} -c unix_socket_directories=''";
        string[] start = ["start", "--wait", "--log", PathOf($"{server}.log"), "-o", settings];
        RunAsOwner([Path.Combine(_bin, "pg_ctl"), "-D", PathOf(server), .. start], host);
        _started.Add(server);
    }

    public void Stop(string server, string mode)
    {
        Run("pg_ctl", server, "stop", "--wait", "--timeout=600", $"--mode={mode}");
        _started.Remove(server);
    }

    /// <summary>Writes a base backup of the primary to a directory.</summary>
    public void BackUp(string name, params string[] options) =>
        Run("pg_basebackup", name, [.. options, "-c", "fast", "-h", _hosts(0).Address, $"-p{Port}", "-Ubench"]);

    /// <summary>Runs a script as the servers' user, in the parent of their directories.</summary>
    public void Shell(string script) => RunAsOwner(["sh", "-c", $"cd \"$0\" && {script}", _directory]);

    public void Dispose()
    {
        _started.ToList().ForEach(server => Stop(server, "immediate"));
        Directory.Delete(_directory, recursive: true);
    }

    // The server accepts only a key that no other user can read.
    private void RequireTls(string certificate, string key)
    {
        string data = Path.Combine(_directory, "primary");
        string owner = Environment.IsPrivilegedProcess ? "postgres" : Environment.UserName;
        SystemCommand.Run("install", "-m600", "-o", owner, certificate, Path.Combine(data, "server.crt"));
        SystemCommand.Run("install", "-m600", "-o", owner, key, Path.Combine(data, "server.key"));
        File.AppendAllText(Path.Combine(data, "postgresql.conf"), "ssl = on\n");
    }

    private void Run(string program, string server, params string[] arguments) =>
        RunAsOwner([Path.Combine(_bin, program), "-D", PathOf(server), .. arguments]);

    // PostgreSQL does not run as root.
    private void RunAsOwner(string[] command, int host = 0)
    {
        command = Environment.IsPrivilegedProcess ? ["runuser", "-u", "postgres", "--", .. command] : command;
        command = [.. _hosts(host).Wrapper, .. command];
        SystemCommand.Run(command[0], command[1..]);
    }
}
