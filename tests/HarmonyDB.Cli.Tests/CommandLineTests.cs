using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Server.Client;
using Xunit;

namespace HarmonyDB.Cli.Tests;

public sealed class CommandLineTests
{
    [Theory]
    [InlineData("put a", "VALUE is missing")]
    [InlineData("pu a b", "'pu'")]
    [InlineData("get a --timeout 5", "'5' is not a duration")]
    [InlineData("get a --endpoints ftp://x:1", "'ftp://x:1' is not an endpoint")]
    [InlineData("get a --endpoints ,", "No endpoint")]
    [InlineData("get a --limit -1", "--limit")]
    [InlineData("get a --limit x", "--limit must be 0 or more")]
    [InlineData("get a --limit 99999999999999999999", "--limit must be 0 or more")]
    [InlineData("watch a --rev x", "--rev must be a revision")]
    [InlineData("get a --keys-only --count-only", "exclude each other")]
    [InlineData("get a -w yaml", "'yaml'")]
    [InlineData("get --hex 0g", "not hexadecimal")]
    [InlineData("put --hex 0 00", "not hexadecimal")]
    [InlineData("put caf\ufffd 1", "KEY has bytes that are not UTF-8")]
    [InlineData("put a caf\ufffd", "with --hex")]
    [InlineData("import f --key-field 0", "counts from 1")]
    [InlineData("import f --value-field -1", "counts from 1")]
    [InlineData("import f --concurrency 0", "--concurrency")]
    [InlineData("import f --prefix caf\ufffd/", "--prefix has bytes that are not UTF-8")]
    [InlineData("import f --delimiter \ufffd", "--delimiter has bytes that are not UTF-8")]
    [InlineData("playground --nodes 8", "--nodes must be 1 to 7")]
    [InlineData("playground --nodes 0", "--nodes must be 1 to 7")]
    [InlineData("playground --nodes x", "--nodes must be 1 to 7")]
    [InlineData("playground --client-port x", "--client-port must be 1 to 65535")]
    [InlineData("playground -w json", "no meaning for 'playground'")]
    [InlineData("start --config f --name n1", "exclude each other")]
    [InlineData("start --listen-client-url=http://localhost:1", "harmony start --listen-client-urls")]
    [InlineData("config show --reference --changed", "no other option")]
    [InlineData("start --config f --endpoints x:1", "no meaning for 'start'")]
    [InlineData("start --config f --cert x", "no meaning for 'start'")]
    [InlineData("start --config f --set nonsense", "not of the form path=value")]
    [InlineData("member", "command")]
    [InlineData("lease", "command")]
    [InlineData("lease revoke zz", "'zz' is not a lease ID")]
    [InlineData("lease grant 0", "SECONDS must be 1 to")]
    [InlineData("lease grant x", "SECONDS must be 1 to")]
    [InlineData("put a b --lease 0", "not a lease ID")]
    [InlineData("compact 0", "REVISION must be 1 or more")]
    [InlineData("compact x", "REVISION must be 1 or more")]
    [InlineData("store pages f --page x", "--page must be 0 or more")]
    [InlineData("store load f t --page-size 5k", "must be a power of two")]
    [InlineData("snapshot restore f --data-dir d --name n", "give --raft-address or")]
    [InlineData("snapshot status f --endpoints x:1", "no meaning for 'status'")]
    public async Task Invoke_WrongCommandLine_SaysWhatAndExitsWith2(string line, string what)
    {
        var run = new CommandRun();
        await run.RunAsync(line.Split(' '));

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains(what, run.Error, StringComparison.Ordinal);
        Assert.Contains("  try: harmony", run.Error, StringComparison.Ordinal);
        Assert.Equal("", run.Output);
    }

    [Fact]
    public async Task Endpoints_NoneThatIsRight_AreToldOnce()
    {
        var run = new CommandRun();
        await run.RunAsync("get", "a", "--endpoints", "ftp://x");

        Assert.Contains("'ftp://x' is not an endpoint", run.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("No endpoint", run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("get", "")]
    [InlineData("put", "", "x")]
    [InlineData("del", "")]
    [InlineData("range", "")]
    public async Task Invoke_EmptyKey_IsRefusedBeforeAnythingIsSent(params string[] arguments)
    {
        var client = new FakeCluster();
        var run = await CommandRun.OfAsync(client, arguments);

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains("is empty", run.Error, StringComparison.Ordinal);
        Assert.Equal(0, client.Attempts);
    }

    [Theory]
    [InlineData("--help")]
    [InlineData("start --help")]
    [InlineData("playground --help")]
    [InlineData("put --help")]
    [InlineData("get --help")]
    [InlineData("range --help")]
    [InlineData("del --help")]
    [InlineData("import --help")]
    [InlineData("status --help")]
    [InlineData("member list --help")]
    [InlineData("txn --help")]
    [InlineData("compact --help")]
    [InlineData("lease grant --help")]
    [InlineData("lease revoke --help")]
    [InlineData("lease timetolive --help")]
    [InlineData("lease list --help")]
    [InlineData("lease keep-alive --help")]
    [InlineData("snapshot save --help")]
    [InlineData("snapshot status --help")]
    [InlineData("snapshot restore --help")]
    [InlineData("put --help surplus arguments here")]
    public async Task Help_OfEveryCommand_ShowsExamples(string line)
    {
        var run = new CommandRun();
        await run.RunAsync(line.Split(' '));

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.Contains("Examples:\n  ", run.Output, StringComparison.Ordinal);
        Assert.Contains("harmony", run.Output, StringComparison.Ordinal);
        Assert.Equal("", run.Error);
    }

    [Theory]
    [InlineData("start --help", "--endpoints", false)]
    [InlineData("start --help", "--write-out", false)]
    [InlineData("store check --help", "--timeout", false)]
    [InlineData("store check --help", "--write-out", true)]
    [InlineData("put --help", "--endpoints", true)]
    public async Task Help_ShowsOnlyOptionsThatTheCommandTakes(string line, string option, bool isShown)
    {
        var run = new CommandRun();
        await run.RunAsync(line.Split(' '));
        Assert.Equal(isShown, run.Output.Contains(option, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Help_HiddenOption_IsNotShown()
    {
        var run = new CommandRun();
        await run.RunAsync("start", "--help");

        Assert.DoesNotContain("stdin", run.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("harmony get", "gett", "a")]
    [InlineData("harmony put", "ptu", "a", "1")]
    [InlineData("harmony del", "delete", "a")]
    [InlineData("harmony member list", "member", "lst")]
    [InlineData("harmony get --prefix", "get", "a", "--prefx")]
    [InlineData("harmony get --prefix", "get", "--prefx", "a")]
    [InlineData("harmony status --endpoints", "status", "--endpoint", "x:1")]
    [InlineData("harmony --help", "incr", "a")]
    [InlineData("harmony put --help", "put", "a", "b", "c")]
    public async Task Mistyped_WhatWasMeantIsNamed(string meant, params string[] arguments)
    {
        var run = new CommandRun();
        await run.RunAsync(arguments);

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.EndsWith($"\n  try: {meant}\n", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task NoArguments_ShowHelp()
    {
        var run = new CommandRun();
        await run.RunAsync();

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.Contains("playground", run.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Version_IsPrinted()
    {
        var run = new CommandRun();
        await run.RunAsync("--version");

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.Equal($"harmony {ProductVersion.Text}\n", run.Output);
    }

    [Fact]
    public async Task Endpoints_NotGiven_AreTheDefaultOnes()
    {
        var run = await CommandRun.OfAsync(new FakeCluster().With("a", "1"), "get", "a");

        Assert.Equal([new Uri("http://127.0.0.1:2379")], run.LastEndpoints);
        Assert.Equal(TimeSpan.FromSeconds(5), run.LastTimeout);
    }

    [Fact]
    public async Task Endpoints_OptionBeforeOrAfterTheCommand_WinsOverTheEnvironment()
    {
        foreach (var arguments in (string[][])
        [
            ["--endpoints", "h:1,http://i:2", "get", "a"],
            ["get", "a", "--endpoints", "h:1,http://i:2"],
            ["get", "a", "--endpoints", "h:1", "--endpoints", "http://i:2"],
        ])
        {
            var run = new CommandRun { ClientFor = _ => new FakeCluster().With("a", "1") };
            run.Environment[GlobalOptions.EndpointsVariable] = "http://e:3";
            await run.RunAsync(arguments);

            Assert.Equal([new Uri("http://h:1"), new Uri("http://i:2")], run.LastEndpoints);
        }
    }

    [Theory]
    [InlineData("a:1", "30s", 24)]
    [InlineData("a:1,b:2,c:3", "30s", 8)]
    [InlineData("a:1,b:2,c:3", "2s", 1)]
    public async Task Connecting_GetsItsShareOfTheTimeout(string endpoints, string timeout, int seconds)
    {
        var run = await CommandRun.OfAsync(
            new FakeCluster().With("a", "1"), "get", "a", "--endpoints", endpoints, "--timeout", timeout);

        Assert.Equal(TimeSpan.FromSeconds(seconds), run.LastConnectTimeout);
    }

    [Fact]
    public async Task Endpoints_FromTheEnvironment_AreUsed()
    {
        var run = new CommandRun { ClientFor = _ => new FakeCluster().With("a", "1") };
        run.Environment[GlobalOptions.EndpointsVariable] = "http://e:3";
        await run.RunAsync("get", "a", "--timeout", "250ms");

        Assert.Equal([new Uri("http://e:3")], run.LastEndpoints);
        Assert.Equal(TimeSpan.FromMilliseconds(250), run.LastTimeout);
    }

    [Fact]
    public async Task Tls_OptionsAndEnvironment_AreTakenAndHoldForEndpointsWithoutAScheme()
    {
        var run = new CommandRun { ClientFor = _ => new FakeCluster().With("a", "1") };
        run.Environment["HARMONY_CACERT"] = "e.pem";
        run.Environment["HARMONY_CERT"] = "c.pem";
        run.Environment["HARMONY_KEY"] = "";
        await run.RunAsync(
            "get", "a", "--endpoints", "h:1,http://i:2,https://j:3", "--cacert", "ca.pem", "--key", "c.key");

        Assert.Equal([new Uri("https://h:1"), new Uri("http://i:2"), new Uri("https://j:3")], run.LastEndpoints);
        Assert.Equal(
            new TlsClientOptions { TrustedCaFile = "ca.pem", CertificateFile = "c.pem", KeyFile = "c.key" },
            run.LastTls);

        await run.RunAsync("get", "a", "--insecure-skip-tls-verify");
        Assert.Equal([new Uri("https://127.0.0.1:2379")], run.LastEndpoints);
        Assert.Equal(
            new TlsClientOptions { TrustedCaFile = "e.pem", CertificateFile = "c.pem", InsecureSkipVerify = true },
            run.LastTls);
    }

    [Fact]
    public async Task Tls_FileCannotBeUsed_IsAWrongCommandLine()
    {
        var run = new CommandRun { ClientFor = _ => throw new ArgumentException("the file is empty") };
        await run.RunAsync("get", "a", "--cacert", "ca.pem");

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains("the file is empty", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Endpoints_WrongInTheEnvironment_NameTheVariable()
    {
        var run = new CommandRun();
        run.Environment[GlobalOptions.EndpointsVariable] = "ftp://e";
        await run.RunAsync("get", "a");

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains(GlobalOptions.EndpointsVariable, run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("500ms", 500)]
    [InlineData("5s", 5000)]
    [InlineData("1.5s", 1500)]
    [InlineData("60m", 3600000)]
    public void Duration_WithUnit_IsParsed(string text, int milliseconds)
    {
        Assert.True(Durations.TryParse(text, out var duration));
        Assert.Equal(TimeSpan.FromMilliseconds(milliseconds), duration);
    }

    [Theory]
    [InlineData("")]
    [InlineData("5")]
    [InlineData("s")]
    [InlineData("0s")]
    [InlineData("-1s")]
    [InlineData("1.2.3s")]
    [InlineData("61m")]
    [InlineData("5 s")]
    public void Duration_WithoutUnitOrOutOfRange_IsRefused(string text) =>
        Assert.False(Durations.TryParse(text, out _));
}
