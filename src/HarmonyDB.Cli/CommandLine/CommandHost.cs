using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Cli.CommandLine;

/// <summary>The environment of commands, which tests can replace.</summary>
/// <param name="Terminal">Where they write.</param>
/// <param name="CreateClient">Creates a client.</param>
/// <param name="EnvironmentVariable">Reads an environment variable.</param>
/// <param name="OpenInput">Opens the standard input.</param>
/// <param name="OpenOutput">Opens the standard output for bytes. Writes fail once its reader is gone.</param>
/// <param name="Time">The clock of commands that last.</param>
/// <param name="OutputReaderGone">Returns a token that is cancelled once the standard output's reader is gone.</param>
internal sealed record CommandHost(
    Terminal Terminal,
    Func<EtcdClientOptions, EtcdClient> CreateClient,
    Func<string, string?> EnvironmentVariable,
    Func<Stream> OpenInput,
    Func<Stream> OpenOutput,
    TimeProvider Time,
    Func<CancellationToken> OutputReaderGone)
{
    /// <summary>Lists the names of the environment variables.</summary>
    public Func<IEnumerable<string>> EnvironmentVariableNames { get; init; } = () => [];

    /// <summary>The real world.</summary>
    public static CommandHost System() => new(
        Terminal.System(),
        options => new EtcdClient(options),
        Environment.GetEnvironmentVariable,
        Console.OpenStandardInput,
        StandardOutputStream.Open,
        TimeProvider.System,
        OutputReader.Gone)
    {
        EnvironmentVariableNames = () => Environment.GetEnvironmentVariables().Keys.Cast<string>(),
    };

    /// <summary>Opens standard output for binary data.</summary>
    /// <exception cref="CommandException">It is a terminal.</exception>
    public Stream OpenBinaryOutput() => Terminal.IsInteractive
        ? throw new CommandException(
            ExitCode.Usage, "binary data is not written to a terminal", "redirect the output, or name a file")
        : OpenOutput();

    /// <summary>Creates a client for some nodes; <paramref name="timeout"/> bounds each request.</summary>
    /// <exception cref="ArgumentException">A TLS file cannot be used.</exception>
    public EtcdClient Connect(
        IReadOnlyList<Uri> endpoints, TimeSpan timeout, TlsClientOptions? tls = null,
        UserCredentials? credentials = null, bool insecure = false) =>
        CreateClient(new EtcdClientOptions
        {
            Endpoints = [.. endpoints.Select(endpoint => endpoint.GetLeftPart(UriPartial.Authority))],
            RequestTimeout = timeout,

            // The endpoints share the time, except for a fifth that is left for the request.
            ConnectTimeout =
                TimeSpan.FromSeconds(Math.Max(1, 0.8 * timeout.TotalSeconds / Math.Max(1, endpoints.Count))),
            Tls = tls,
            Credentials = credentials,
            Insecure = insecure,

            // A session for each command would displace those of applications, of which a cluster keeps 4,096.
            UseSession = false,
        });
}
