using HarmonyDB.Cli.Errors;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>What etcd's flags, variables and file become, seen through <c>harmony config</c>. No node starts.</summary>
public sealed class EtcdFlagsTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("harmony-flags-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task NoArguments_AreOneNodeOnLoopbackInTheCurrentDirectory()
    {
        CommandRun run = await ShowAsync("");

        Assert.Equal("", run.Error);
        Assert.Equal(
            """
            harmony.cluster.members = [
              { name = default, raft-address = "localhost:2380" }
            ]
            harmony.data-dir = "default.harmony"
            harmony.name = default
            harmony.peer.url-scheme = http
            harmony.server.client-urls = ["http://localhost:2379"]
            harmony.server.listen-urls = ["http://localhost:2379"]

            """,
            run.Output);
    }

    [Theory]
    [InlineData("-name n1", "harmony.name = n1")]
    [InlineData("--name=a --name start", "harmony.name = start")]
    [InlineData("--name= --cert-file= --max-txn-ops 5", "harmony.name = default")]
    [InlineData("--as-etcd --name n1", "harmony.data-dir = \"n1.etcd\"")]
    [InlineData("--data-dir a\"b\\c${x}", "harmony.data-dir = \"a\\\"b\\\\c${x}\"")]
    [InlineData(
        "--name n3 --initial-cluster-state existing --initial-cluster "
        + "=http://localhost:1,=http://localhost:2,n3=http://localhost:3",
        "  { name = unstarted-1, raft-address = \"localhost:2\" }")]
    [InlineData(
        "--name b --initial-cluster-state existing --initial-cluster a=http://localhost:1,b=http://localhost:2",
        "harmony.archive.restore-if-empty = off")]
    [InlineData("--pre-vote=F", "harmony.raft.pre-vote = false")]
    [InlineData("--debug --name n1", "akka.loglevel = DEBUG")]
    [InlineData("--log-level warn", "akka.loglevel = WARNING")]
    [InlineData("--auth-token simple --auth-token-ttl 600", "harmony.server.auth.token-ttl = 600s")]
    [InlineData("--bcrypt-cost 12", "harmony.server.auth.bcrypt-cost = 12")]
    [InlineData("-heartbeat-interval 250", "harmony.raft.election-timeout-min = 1000ms")]
    [InlineData("--election-timeout 2500", "harmony.raft.election-timeout-max = 5000ms")]
    [InlineData("--election-timeout 50000", "harmony.raft.election-timeout-max = 60000ms")]
    [InlineData("--auto-compaction-retention 8", "harmony.compaction.retention = 8h")]
    [InlineData("--auto-compaction-retention 5m", "harmony.compaction.mode = periodic")]
    [InlineData("--auto-compaction-mode revision --auto-compaction-retention 8", "harmony.compaction.retention = 8")]
    [InlineData("--auto-compaction-retention 0", "harmony.compaction.mode = off")]
    [InlineData("--auto-compaction-mode periodic", "harmony.compaction.mode = off")]
    [InlineData("--quota-backend-bytes 8589934592", "harmony.store.quota-bytes = 8589934592")]
    [InlineData("--max-concurrent-streams 4294967295", "harmony.server.max-streams-per-connection = 1000000")]
    [InlineData("--experimental-watch-progress-notify-interval 1m0s", "harmony.watch.progress-interval = 1m0s")]
    [InlineData("--listen-client-urls http://:7 --insecure", "harmony.server.client-urls = [\"http://localhost:7\"]")]
    [InlineData("--listen-peer-urls http://[::1]:7", "  { name = default, raft-address = \"[::1]:7\" }")]
    [InlineData("--max-txn-ops 5 --set harmony.limits.max-txn-operations=6", "harmony.limits.max-txn-operations = 6")]
    [InlineData("--tls-min-version TLS1.2 --auto-tls=false --host-whitelist * --proxy off", "harmony.name = default")]
    public async Task Flag_BecomesItsSetting(string flags, string setting)
    {
        CommandRun run = await ShowAsync(flags);

        Assert.Equal("", run.Error);
        Assert.Contains(setting, run.Output.Split('\n'));
    }

    [Theory]
    [InlineData("--name", "--name needs a value")]
    [InlineData("--pre-vote=maybe", "true or false")]
    [InlineData("--election-timeout 1s", "whole number")]
    [InlineData("--max-txn-ops 0", "(See --max-txn-ops.)")]
    [InlineData("--listen-client-urls localhost:2379", "each URL must be")]
    [InlineData("--listen-client-urls http://localhost:99999", "(See --listen-client-urls.)")]
    [InlineData("--listen-client-urls https://localhost:2379", "cert-file and key-file are not set")]
    [InlineData("--listen-client-urls http://localhost:1,http://0.0.0.0:2", "--insecure or HARMONY_INSECURE=on")]
    [InlineData("--listen-metrics-urls http://0.0.0.0:2381", "--insecure or HARMONY_INSECURE=on")]
    [InlineData("--listen-peer-urls http://0.0.0.0:2380", "--insecure or HARMONY_INSECURE=on")]
    [InlineData("--cert-file c --key-file k", "has no https URL")]
    [InlineData("--client-cert-auth", "trusted-ca-file is not set")]
    [InlineData("--listen-peer-urls https://localhost:2380", "needs --peer-cert-file")]
    [InlineData("--peer-client-cert-auth", "needs --peer-cert-file")]
    [InlineData("--peer-cert-file c --peer-key-file k --peer-trusted-ca-file t", "is clear text")]
    [InlineData("--name n1 --initial-cluster n2=http://localhost:1", "must list this member")]
    [InlineData(
        "--initial-cluster default=http://localhost:1 --initial-advertise-peer-urls http://localhost:2", "must list")]
    [InlineData("--initial-cluster http://localhost:1", "must be NAME=")]
    [InlineData("--initial-cluster =http://localhost:1", "must be NAME=")]
    [InlineData("--initial-cluster-state existing", "lists no other member")]
    [InlineData("--auth-token opaque", "(See --auth-token.)")]
    [InlineData("--auth-token jwt,key=k", "jwt with sign-method=")]
    [InlineData("--auto-tls", "--auto-tls is not supported")]
    [InlineData("--peer-crl-file f", "--peer-crl-file is not supported")]
    [InlineData("--peer-cert-allowed-cn etcd", "harmony.peer.tls.allowed-names")]
    [InlineData("--cipher-suites TLS_AES_256_GCM_SHA384", "--cipher-suites is not supported")]
    [InlineData("--tls-min-version TLS1.3", "--tls-min-version is not supported")]
    [InlineData("--discovery-srv example.org", "--initial-cluster")]
    [InlineData("--force-new-cluster", "harmony recover")]
    public async Task Flag_ThatIsWrongOrCannotBeHonoured_IsAnErrorThatNamesTheCause(string flags, string cause)
    {
        CommandRun run = await ShowAsync(flags);

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains(cause, run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task TuningFlagWithoutMeaning_GetsOneLine()
    {
        CommandRun run = await ShowAsync("--snapshot-count=10000");

        Assert.Equal(ExitCode.Success, run.ExitCode);
        string line = Assert.Single(run.Error.TrimEnd().Split('\n'));
        Assert.StartsWith("warning: --snapshot-count has no effect", line, StringComparison.Ordinal);
    }

    [Fact]
    public async Task PatronisComposeFile_NeedsOnlyInsecure()
    {
        const string Flags = "--name etcd2 --initial-advertise-peer-urls http://etcd2:2380";
        string[] variables =
        [
            "ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380", "ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379",
            "ETCD_INITIAL_CLUSTER=etcd3=http://etcd3:2380,etcd1=http://etcd1:2380,etcd2=http://etcd2:2380,",
            "ETCD_INITIAL_CLUSTER_STATE=new", "ETCD_UNSUPPORTED_ARCH=arm64", "ETCD_DATA_DIR=",
        ];
        Assert.Equal(ExitCode.Usage, (await ShowAsync(Flags, variables)).ExitCode);

        CommandRun run = await ShowAsync(Flags, [.. variables, "HARMONY_INSECURE=on"]);

        Assert.Matches("(?s)name = etcd1.*name = etcd2.*name = etcd3", run.Output);
        Assert.Contains("harmony.peer.listen = \"0.0.0.0:2380\"\n", run.Output, StringComparison.Ordinal);
        Assert.Contains("ignored: ETCD_UNSUPPORTED_ARCH.", run.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("arm64", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AuthToken_Jwt_TakesItsOptions()
    {
        string secret = await WriteAsync(new string('s', 64));

        CommandRun run = await ShowAsync("", $"ETCD_AUTH_TOKEN=jwt,sign-method=HS256,priv-key={secret},ttl=10m");

        string[] lines = run.Output.Split('\n');
        Assert.Contains("harmony.server.auth.token = jwt", lines);
        Assert.Contains("harmony.server.auth.jwt.sign-method = HS256", lines);
        Assert.Contains("harmony.server.auth.token-ttl = 10m", lines);
    }

    [Fact]
    public async Task FlagAndItsVariable_AreAnError() => Assert.Contains(
        "--name and ETCD_NAME are both set", (await ShowAsync("--name a", "ETCD_NAME=b")).Error,
        StringComparison.Ordinal);

    [Fact]
    public async Task DataDirectoryOfEtcd_IsNotTakenForAnEmptyOne()
    {
        Directory.CreateDirectory(Path.Combine(_directory, "member", "snap"));

        CommandRun run = await ShowAsync("", $"ETCD_DATA_DIR={_directory}");

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains("harmony snapshot restore", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ConfigFile_ReplacesFlagsAndVariables()
    {
        string file = await WriteAsync("""
            # A comment.
            name: 'from-yaml'
            data-dir:
            quota-backend-bytes: 0
            auto-compaction-retention: "1"
            watch-progress-notify-interval: 5000000000
            log-outputs: [stderr]
            proxy: 'off'
            client-transport-security:
              cert-file: ~
              client-cert-auth: false
            peer-transport-security: { auto-tls: false, allowed-cn: [] }
            """);

        CommandRun run = await ShowAsync("--name other", $"ETCD_CONFIG_FILE={file}", "ETCD_MAX_TXN_OPS=7");

        string[] lines = run.Output.Split('\n');
        Assert.Contains("harmony.data-dir = \"from-yaml.harmony\"", lines);
        Assert.Contains("harmony.compaction.mode = periodic", lines);
        Assert.Contains("harmony.watch.progress-interval = 5000000000ns", lines);
        Assert.DoesNotContain("max-txn", run.Output, StringComparison.Ordinal);
        Assert.Contains("Ignored: ETCD_MAX_TXN_OPS, --name.", run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("harmony { name = n1 }", 1, "use --config")]
    [InlineData("name: 'open", 1, "line 1")]
    [InlineData("a: &a x\nname: *a", 1, "line 2")]
    [InlineData("peer-transport-security:\n  auto-tls: true", 1, "peer-transport-security.auto-tls in ")]
    [InlineData("client-transport-security:\n  trusted-ca: f", 1, "not a known security setting")]
    [InlineData("{a: ", 2000, "is not YAML")]
    [InlineData("# ", 100_000, "larger than")]
    [InlineData("\n", 2, "It is empty")]
    public async Task ConfigFile_ThatIsWrong_IsAnErrorThatNamesTheCause(string text, int times, string cause)
    {
        string file = await WriteAsync(string.Concat(Enumerable.Repeat(text, times)));

        CommandRun run = await ShowAsync("", $"ETCD_CONFIG_FILE={file}");

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains(cause, run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ConfigInit_WritesWhatTheFlagsMean_AndOverwritesNothing()
    {
        const string Flags = "--name n\"1 --election-timeout 900 --listen-metrics-urls http://[::1]:1 --log-level warn";
        string file = Path.Combine(_directory, "node.conf");
        string[] init = ["config", "init", "-o", file, .. Flags.Split(' ')];

        Assert.Equal(ExitCode.Success, (await RunAsync(init)).ExitCode);
        Assert.Equal(ExitCode.Usage, (await RunAsync(init)).ExitCode);

        // A HOCON file is not mixed with etcd's variables.
        CommandRun shown = await RunAsync(["config", "show", "--changed", "-c", file], "ETCD_MAX_TXN_OPS=7");
        Assert.Equal((await ShowAsync(Flags)).Output, shown.Output);
        Assert.Contains(
            "name     n\"1", (await RunAsync(["config", "check", "-c", file])).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ConfigShow_PrintsDefaultsAsHoconThatStarts_AndMasksPasswords()
    {
        CommandRun run = await RunAsync(["config", "show", "--set", "akka.some.password=hunter2"]);

        Assert.Contains("harmony.raft.heartbeat-interval = 50ms\n", run.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", run.Output, StringComparison.Ordinal);
        Assert.Equal(run.Output, (await RunAsync(["config", "show", "-c", await WriteAsync(run.Output)])).Output);
    }

    [Theory]
    [InlineData("akka.remote.dot-netty.tcp.ssl.certificate.path=n1.pfx", "sockets")]
    [InlineData("akka.remote.dot-netty.tcp.ssl.certificate.path=.", "dotnetty")]
    [InlineData("harmony.transport=dotnetty", "dotnetty")]
    public async Task Transport_IsSockets_UnlessASettingNeedsDotNetty(string setting, string transport)
    {
        CommandRun run = await RunAsync(["config", "show", "--set", setting]);

        Assert.Contains($"harmony.transport = {transport}\n", run.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ClusterKey_OpensThePeerPort_AndOnlyConfigInitWritesIt()
    {
        string key = (await RunAsync(["new-cluster-key"])).Output.Trim();
        string[] flags = ["--initial-advertise-peer-urls", "http://node.invalid:2380"];

        CommandRun refused = await RunAsync(["config", "check", .. flags]);
        CommandRun shown = await RunAsync(["config", "show", .. flags, "--cluster-key", key]);
        CommandRun written = await RunAsync(["config", "init", "-o", "-", .. flags, "--cluster-key", key]);

        Assert.Contains("--cluster-key or HARMONY_CLUSTER_KEY", refused.Error, StringComparison.Ordinal);
        Assert.Contains("harmony.peer.cluster-key = \"***\"", shown.Output, StringComparison.Ordinal);
        Assert.Contains($"harmony.peer.cluster-key = \"{key}\"", written.Output, StringComparison.Ordinal);
        Assert.NotEqual(key, (await RunAsync(["new-cluster-key"])).Output.Trim());
    }

    [Fact]
    public async Task ImagesVariables_ConfigureTheLogin_AndAreNotShown()
    {
        const string Flags = "--listen-client-urls http://0.0.0.0:2379";

        CommandRun run = await ShowAsync(Flags, ["HARMONY_ROOT_PASSWORD=[hunter2", "HARMONY_INSECURE_TRANSPORT=on"]);
        CommandRun tooLong = await ShowAsync("--name n1", [$"HARMONY_ROOT_PASSWORD={new string('x', 73)}"]);

        Assert.Contains("harmony.server.auth.root-password = \"***\"", run.Output, StringComparison.Ordinal);
        Assert.Contains("root-password may have 72 bytes", tooLong.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--endpoints db.invalid:1 --user root:hunter2", "--insecure-transport")]
    [InlineData("--endpoints Endpoints=db.invalid:1;Password=hunter2", "is not an endpoint")]
    public async Task Password_IsNeitherSentInClearTextNorQuoted(string options, string error)
    {
        CommandRun run = await RunAsync(["get", "k", .. options.Split(' ')]);

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains(error, run.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ConfigCheck_ReadsTheTlsFiles()
    {
        const string Flags = "--listen-peer-urls https://localhost:1 --peer-cert-file missing.pem --peer-key-file k";

        CommandRun run = await RunAsync(["config", "check", .. Flags.Split(' '), "--peer-trusted-ca-file", "t"]);

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains("missing.pem", run.Error, StringComparison.Ordinal);
    }

    private static Task<CommandRun> ShowAsync(string flags, params string[] variables) =>
        RunAsync(
            ["config", "show", "--changed", .. flags.Split(' ', StringSplitOptions.RemoveEmptyEntries)], variables);

    private static async Task<CommandRun> RunAsync(string[] arguments, params string[] variables)
    {
        var run = new CommandRun();
        foreach (string[] parts in variables.Select(variable => variable.Split('=', 2)))
        {
            run.Environment[parts[0]] = parts[1];
        }

        await run.RunAsync(arguments);
        return run;
    }

    private async Task<string> WriteAsync(string text)
    {
        string path = Path.Combine(_directory, "file");
        await File.WriteAllTextAsync(path, text);
        return path;
    }
}
