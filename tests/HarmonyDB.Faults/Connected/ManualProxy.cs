using System.Text.RegularExpressions;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Connected;

/// <summary>nginx or HAProxy, with the configuration that the manual has for it.</summary>
internal sealed class ManualProxy : IDisposable
{
    /// <summary>The name that the manual expects in the servers' certificates.</summary>
    public const string Host = "db.example.com";

    private readonly ChildProcess _process;
    private readonly string _kind;

    /// <param name="kind"><c>nginx</c> or <c>haproxy</c>.</param>
    /// <param name="directory">For its files.</param>
    /// <param name="serverPorts">Those of the three servers.</param>
    /// <param name="tls">The files of the proxy's certificate, and of the servers' CA.</param>
    public ManualProxy(
        string kind, string directory, int[] serverPorts, (string Certificate, string Key, string TrustedCa) tls)
    {
        _kind = kind;
        int port = FreePorts.Take(1)[0];
        Endpoint = new Uri($"https://127.0.0.1:{port}");
        string text = ReadFromManual(kind)
            .Replace("listen 2379", $"listen 127.0.0.1:{port}", StringComparison.Ordinal)
            .Replace("bind :2379", $"bind 127.0.0.1:{port}", StringComparison.Ordinal)
            .Replace("/etc/harmony/proxy.pem", tls.Certificate, StringComparison.Ordinal)
            .Replace("/etc/harmony/proxy.key", tls.Key, StringComparison.Ordinal)
            .Replace("/etc/harmony/ca.pem", tls.TrustedCa, StringComparison.Ordinal);
        foreach ((int index, int server) in serverPorts.Index())
        {
            text = text.Replace($"db{index + 1}.example.com:2379", $"127.0.0.1:{server}", StringComparison.Ordinal);
        }

        string file = Path.Combine(directory, $"{kind}-{port}.conf");
        File.WriteAllText(file, kind == "nginx" ? InNginxFile(text, file) : $"global\n  hard-stop-after 1s\n{text}");
        string[] command = kind == "nginx" ? [kind, "-e", "stderr", "-c", file] : [kind, "-W", "-db", "-f", file];

        // A killed master would leave its workers behind. So the shell ends it gracefully when its input closes.
        _process = new ChildProcess(
            ["/bin/sh", "-c", "trap '' INT; \"$@\" & while read -r s; do kill -$s $!; done; kill $!; wait", "sh",
                .. command],
            new() { LogFile = LogFile = $"{file}.log" });
    }

    public Uri Endpoint { get; }

    public string LogFile { get; }

    /// <summary>Whether a kind of proxy is installed.</summary>
    public static bool IsInstalled(string kind) => SystemCommand.TryRun(kind, ["-v"], out _);

    /// <summary>Starts new workers. The old ones close their connections after a second.</summary>
    public void Reload() => _process.Send(_kind == "nginx" ? "HUP" : "USR2");

    public void Dispose()
    {
        _process.CloseInput();
        _process.EndedAsync().Wait(TimeSpan.FromSeconds(10));
        _process.Dispose();
    }

    private static string ReadFromManual(string kind)
    {
        using var page = new StreamReader(typeof(ManualProxy).Assembly.GetManifestResourceStream("proxies.md")!);
        return Regex.Match(page.ReadToEnd(), $"```{kind}\r?\n(.*?)```", RegexOptions.Singleline).Groups[1].Value;
    }

    private static string InNginxFile(string http, string file)
    {
        string[] temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
        return $$"""
            daemon off;
            pid {{file}}.pid;
            error_log stderr;
            worker_shutdown_timeout 1s;
            events {}
            http {
            access_log off;
            {{string.Concat(temporary.Select(kind => $"{kind}_temp_path {file}.{kind};"))}}
            {{http}}
            }
            """;
    }
}
