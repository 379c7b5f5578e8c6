using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using HarmonyDB.Configuration;
using HarmonyDB.Server.Client;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace HarmonyDB.Server.Connections;

/// <summary>What the server shows in TLS handshakes, and whom it lets in. Goes with its files as they change; while they cannot be used it stays with what they were.</summary>
/// <remarks>Safe for use from any thread.</remarks>
internal sealed partial class ServerCertificates : IDisposable
{
    // Certificates are replaced days before they end.
    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(10);

    private const int ToldSubjectMax = 200;

    private readonly PemFile _certificateFile;
    private readonly PemFile _keyFile;
    private readonly PemFile? _authoritiesFile;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly ITimer _timer;
    private volatile Contents _contents;
    private int _vainLooks;
    private bool _isEndTold;
    private volatile bool _isRefusalTold;

    /// <param name="settings">The files.</param>
    /// <param name="time">The clock by which they are looked at.</param>
    /// <param name="logger">Is told of files that cannot be used, and of clients that are refused.</param>
    /// <exception cref="ConfigurationProblemException">The files cannot be used.</exception>
    public ServerCertificates(ServerTlsSettings settings, TimeProvider time, ILogger logger)
    {
        _certificateFile = new PemFile("harmony.server.tls.cert-file", settings.CertificateFile);
        _keyFile = new PemFile("harmony.server.tls.key-file", settings.KeyFile);
        _authoritiesFile = settings.TrustedCaFile is { } path ? new PemFile("harmony.server.tls.trusted-ca-file", path) : null;
        _time = time;
        _logger = logger;
        try
        {
            _contents = Parse(ReadFiles());
        }
        catch (PemFileException exception)
        {
            throw new ConfigurationProblemException(exception.Message);
        }

        TellIfEnded();
        _timer = time.CreateTimer(_ => Look(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _timer.Change(LookInterval, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Finds out whether the files can be used.</summary>
    /// <exception cref="ConfigurationProblemException">They cannot.</exception>
    public static void Check(ServerTlsSettings settings) => new ServerCertificates(settings, TimeProvider.System, NullLogger.Instance).Dispose();

    /// <summary>Says how a connection is to be secured.</summary>
    public ValueTask<SslServerAuthenticationOptions> OnConnection(TlsHandshakeCallbackContext handshake)
    {
        var contents = _contents;
        var caller = handshake.Connection.RemoteEndPoint;
        return ValueTask.FromResult(new SslServerAuthenticationOptions
        {
            ServerCertificateContext = contents.Certificate,
            EnabledSslProtocols = SslProtocols.Tls12 | SslProtocols.Tls13,
            ClientCertificateRequired = contents.Authorities is not null,
            CertificateChainPolicy = contents.Authorities?.Clone(),

            // A resumed session has the client's certificate without those of the CAs below the root, and would be refused for that.
            AllowTlsResume = contents.Authorities is null,
            RemoteCertificateValidationCallback = contents.Authorities is null ? null
                : (_, certificate, chain, errors) => errors == SslPolicyErrors.None || Refuse(caller, certificate, chain),
        });
    }

    /// <summary>Looks at the files no more.</summary>
    public void Dispose() => _timer.Dispose();

    private string[] ReadFiles() => [_certificateFile.Read(), _keyFile.Read(), _authoritiesFile?.Read() ?? ""];

    private Contents Parse(string[] texts) => new(
        texts, _certificateFile.ParseCertificate(texts[0], _keyFile, texts[1]), _authoritiesFile?.ParseAuthorities(texts[2]));

    private void Look()
    {
        _isRefusalTold = false;
        try
        {
            var texts = ReadFiles();
            if (!texts.AsSpan().SequenceEqual(_contents.Texts))
            {
                _contents = Parse(texts);
                _isEndTold = false;
            }

            _vainLooks = 0;
        }
        catch (PemFileException exception)
        {
            // While files are replaced one after the other they do not fit: told when they still do not the next time.
            if (++_vainLooks == 2)
            {
                LogUnusable(_logger, exception.Message);
            }
        }

        TellIfEnded();
        _timer.Change(LookInterval, Timeout.InfiniteTimeSpan);
    }

    private void TellIfEnded()
    {
        var end = _contents.Certificate.TargetCertificate.NotAfter.ToUniversalTime();
        if (!_isEndTold && end < _time.GetUtcNow())
        {
            _isEndTold = true;
            LogEnded(_logger, _certificateFile.Path, end);
        }
    }

    private bool Refuse(EndPoint? caller, X509Certificate? certificate, X509Chain? chain)
    {
        // One of them in each interval: whoever reaches the port can cause it.
        if (!_isRefusalTold)
        {
            _isRefusalTold = true;
            var reasons = string.Join(", ", (chain?.ChainStatus ?? []).Select(status => status.Status).Distinct());
            LogRefusal(_logger, caller, certificate is null ? "it shows no certificate" : $"the certificate of {Printable(certificate.Subject)} does not count ({reasons})");
        }

        return false;
    }

    // Strangers write it: it must neither look like lines of our own nor fill the log.
    private static string Printable(string subject) => string.Concat(subject.Take(ToldSubjectMax).Select(character => char.IsControl(character) ? '?' : character));

    [LoggerMessage(EventId = 2, Level = LogLevel.Warning, Message = "The client at {Caller} is refused: {Reason}. Others may be, too; the next is told after ten seconds")]
    private static partial void LogRefusal(ILogger logger, EndPoint? caller, string reason);

    [LoggerMessage(EventId = 3, Level = LogLevel.Error, Message = "The new files for TLS cannot be used, and what was there before them holds on: {Problem}")]
    private static partial void LogUnusable(ILogger logger, string problem);

    [LoggerMessage(EventId = 4, Level = LogLevel.Error, Message = "The certificate in '{Path}' ended at {End:u}: clients refuse it. Put a new one there; no restart is needed")]
    private static partial void LogEnded(ILogger logger, string path, DateTime end);

    private sealed record Contents(string[] Texts, SslStreamCertificateContext Certificate, X509ChainPolicy? Authorities);
}
