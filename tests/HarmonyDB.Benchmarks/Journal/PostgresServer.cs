using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Journal;

/// <summary>
/// Debian's PostgreSQL with its default settings, on a free loopback port and in a temporary directory.
/// </summary>
internal sealed class PostgresServer : IDisposable
{
    private const string Versions = "/usr/lib/postgresql";

    private readonly string _bin;
    private readonly string _directory;

    /// <summary>Creates a database, and starts the server.</summary>
    /// <exception cref="InvalidOperationException">It is not installed, or does not start.</exception>
    public PostgresServer(string parent)
    {
        _bin = Programs
            ?? throw new InvalidOperationException(
                "PostgreSQL is not installed: apt-get install postgresql, or use --peer none.");
        _directory = Directory.CreateDirectory(Path.Combine(parent, $"harmony-postgres-{Guid.NewGuid():N}")).FullName;
        int port = FreePorts.Take(1)[0];
        ConnectionString = $"Host=127.0.0.1;Port={port};Username=bench;Database=postgres";
        try
        {
            if (Environment.IsPrivilegedProcess)
            {
                SystemCommand.Run("chown", "postgres", _directory);
            }

            Run("initdb", "--auth=trust", "--username=bench", "--encoding=UTF8", "--no-sync");
            string settings = $"-p {port} -c listen_addresses=127.0.0.1 -c unix_socket_directories=''";
            Run("pg_ctl", "start", "--wait", "--log", Path.Combine(_directory, "server.log"), "-o", settings);
        }
        catch
        {
            Directory.Delete(_directory, recursive: true);
            throw;
        }
    }

    /// <summary>The directory of the newest version's programs; null if PostgreSQL is not installed.</summary>
    public static string? Programs => (Directory.Exists(Versions) ? Directory.GetDirectories(Versions) : [])
        .Select(version => Path.Combine(version, "bin"))
        .Where(bin => File.Exists(Path.Combine(bin, "initdb")))
        .Max(StringComparer.Ordinal);

    public string ConnectionString { get; }

    public void Dispose()
    {
        Run("pg_ctl", "stop", "--wait", "--mode=immediate");
        Directory.Delete(_directory, recursive: true);
    }

    // PostgreSQL does not run as root.
    private void Run(string program, params string[] arguments)
    {
        string[] command = [Path.Combine(_bin, program), "-D", _directory, .. arguments];
        command = Environment.IsPrivilegedProcess ? ["runuser", "-u", "postgres", "--", .. command] : command;
        SystemCommand.Run(command[0], command[1..]);
    }
}
