using System.Text;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Output;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Cli.Tests;

/// <summary>Runs one command line against a fake cluster and keeps what it printed.</summary>
internal sealed class CommandRun
{
    private readonly StringWriter _output = new() { NewLine = "\n" };
    private readonly StringWriter _error = new() { NewLine = "\n" };

    public Func<Uri, FakeCluster> ClientFor { get; set; } = _ => new FakeCluster();

    public Dictionary<string, string> Environment { get; } = [];

    public string Input { get; set; } = "";

    /// <summary>The standard input in place of <see cref="Input"/>.</summary>
    public Stream? ByteInput { get; set; }

    public MemoryStream Bytes { get; } = new();

    /// <summary>The standard output for bytes in place of <see cref="Bytes"/>.</summary>
    public Stream? ByteOutput { get; set; }

    /// <summary>The standard output for text in place of <see cref="Output"/>.</summary>
    public TextWriter? TextOutput { get; set; }

    public bool IsInteractive { get; set; }

    public bool IsInputInteractive { get; set; }

    /// <summary>Whether the command talks to real nodes instead of <see cref="ClientFor"/>.</summary>
    public bool UsesSockets { get; set; }

    /// <summary>Cancelled by Ctrl+C.</summary>
    public CancellationToken Stopping { get; set; }

    public TimeProvider Time { get; set; } = TimeProvider.System;

    public IReadOnlyList<Uri> LastEndpoints { get; private set; } = [];

    public TimeSpan LastTimeout { get; private set; }

    public TimeSpan LastConnectTimeout { get; private set; }

    public TlsClientOptions? LastTls { get; private set; }

    public CancellationToken OutputReaderGone { get; set; }

    public int ExitCode { get; private set; } = -1;

    public string Output => _output.ToString();

    public string Error => _error.ToString();

    public static async Task<CommandRun> OfAsync(FakeCluster client, params string[] arguments)
    {
        var run = new CommandRun { ClientFor = _ => client };
        await run.RunAsync(arguments);
        return run;
    }

    public async Task RunAsync(params string[] arguments)
    {
        var host = new CommandHost(
            new Terminal(TextOutput ?? _output, _error, IsInteractive) { IsInputInteractive = IsInputInteractive },
            Connect,
            Environment.GetValueOrDefault,
            () => ByteInput ?? new MemoryStream(Encoding.UTF8.GetBytes(Input)),
            () => ByteOutput ?? Bytes,
            Time,
            () => OutputReaderGone)
        {
            EnvironmentVariableNames = () => Environment.Keys,
        };
        ExitCode = await new HarmonyCommandLine(host).InvokeAsync(arguments, Stopping);
    }

    private EtcdClient Connect(EtcdClientOptions options)
    {
        LastTls = options.Tls;
        LastEndpoints = [.. options.Endpoints.Select(endpoint => new Uri(endpoint))];
        LastTimeout = options.RequestTimeout;
        LastConnectTimeout = options.ConnectTimeout;
        options = options with { RequestTimeout = TimeSpan.FromMinutes(1), ConnectTimeout = TimeSpan.FromMinutes(1) };
        return UsesSockets ? new EtcdClient(options) : new EtcdClient(options, ClientFor(LastEndpoints[0]));
    }
}
