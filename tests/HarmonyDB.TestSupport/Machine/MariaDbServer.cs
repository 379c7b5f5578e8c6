using System.Diagnostics;

namespace HarmonyDB.Testing;

/// <summary>Debian's MariaDB with its default collation, on a free port and in a temporary directory.</summary>
public sealed class MariaDbServer : IDisposable
{
    private const string Program = "/usr/sbin/mariadbd";

    private readonly TemporaryFolder _folder = new();
    private readonly Process _process;

    /// <summary>Creates its files, and starts it. It accepts connections a moment later.</summary>
    public MariaDbServer()
    {
        string[] shared =
        [
            "--no-defaults", $"--datadir={_folder.File("data")}", $"--user={Environment.UserName}",
            "--innodb-log-file-size=8M", "--innodb-flush-log-at-trx-commit=0", "--character-set-server=utf8mb4",
        ];
        SystemCommand.Run("mariadb-install-db", [.. shared, "--skip-test-db"]);
        int port = FreePorts.Take(1)[0];
        _process = Process.Start(new ProcessStartInfo(
            Program,
            [
                .. shared, "--skip-grant-tables", "--bind-address=127.0.0.1", $"--port={port}",
                $"--socket={_folder.File("socket")}", $"--log-error={_folder.File("log")}",
            ])
        {
            RedirectStandardError = true,
        })!;
        ConnectionString = $"Server=127.0.0.1;Port={port};User ID=root";
    }

    public static bool IsInstalled => File.Exists(Program);

    /// <summary>It names no database.</summary>
    public string ConnectionString { get; }

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        _folder.Dispose();
    }
}
