using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using HarmonyDB.Configuration;
using HarmonyDB.Tls;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace HarmonyDB.Server.Connections;

/// <summary>
/// The server's TLS certificate and the trust anchors for clients. It reloads its files when they change, and keeps the
/// previous content while they are unusable.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed partial class ServerCertificates : IDisposable
{
    private readonly CertificateFiles _files;
    private readonly string _certificatePath;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly ITimer _timer;
    private DateTime _loggedEnd;
    private volatile bool _isRejectionLogged;

    /// <param name="settings">The files.</param>
    /// <param name="time">The clock for polling the files.</param>
    /// <param name="logger">Logs unusable files and rejected clients.</param>
    /// <exception cref="ConfigurationProblemException">The files cannot be used.</exception>
    public ServerCertificates(ServerTlsSettings settings, TimeProvider time, ILogger logger)
    {
        _certificatePath = settings.CertificateFile;
        _time = time;
        _logger = logger;
        try
        {
            _files = new CertificateFiles(
                "harmony.server.tls", settings.CertificateFile, settings.KeyFile, settings.TrustedCaFile);
        }
        catch (PemFileException exception)
        {
            throw new ConfigurationProblemException(exception.Message);
        }

        if (_files.TrustWarning is { } warning)
        {
            LogWideTrust(_logger, warning);
        }

        WarnIfExpired();
        _timer = time.CreateTimer(_ => Poll(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _timer.Change(CertificateFiles.ReloadInterval, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Checks whether the files can be used.</summary>
    /// <exception cref="ConfigurationProblemException">They cannot.</exception>
    public static void Check(ServerTlsSettings settings) =>
        new ServerCertificates(settings, TimeProvider.System, NullLogger.Instance).Dispose();

    /// <summary>The TLS options for a connection.</summary>
    public ValueTask<SslServerAuthenticationOptions> OnConnection(TlsHandshakeCallbackContext handshake)
    {
        var contents = _files.Current;
        var caller = handshake.Connection.RemoteEndPoint;
        return ValueTask.FromResult(new SslServerAuthenticationOptions
        {
            ServerCertificateContext = contents.Certificate,
            EnabledSslProtocols = SslProtocols.Tls12 | SslProtocols.Tls13,
            ClientCertificateRequired = contents.Anchors is not null,
            CertificateChainPolicy = contents.Anchors?.CreatePolicy(TrustAnchors.ClientUsage),

            // A resumed session has the client's certificate without its intermediates, and would be rejected for that.
            AllowTlsResume = contents.Anchors is null,
            RemoteCertificateValidationCallback = contents.Anchors is not { } anchors ? null
                : (_, certificate, chain, _) => Admits(caller, anchors.FindProblem(certificate is null ? null : chain)),
        });
    }

    /// <summary>Stops polling the files.</summary>
    public void Dispose() => _timer.Dispose();

    private void Poll()
    {
        _isRejectionLogged = false;
        if (_files.Reload() is { } problem)
        {
            LogUnusable(_logger, problem);
        }

        WarnIfExpired();
        _timer.Change(CertificateFiles.ReloadInterval, Timeout.InfiniteTimeSpan);
    }

    private void WarnIfExpired()
    {
        var end = _files.Current.Certificate.TargetCertificate.NotAfter.ToUniversalTime();
        if (end != _loggedEnd && end < _time.GetUtcNow())
        {
            _loggedEnd = end;
            LogEnded(_logger, _certificatePath, end);
        }
    }

    private bool Admits(EndPoint? caller, string? problem)
    {
        // One line in each interval: anyone who reaches the port can cause it.
        if (problem is not null && !_isRejectionLogged)
        {
            _isRejectionLogged = true;
            LogRefusal(_logger, caller, problem);
        }

        return problem is null;
    }

    [LoggerMessage(EventId = 2, Level = LogLevel.Warning, Message =
        "The client at {Caller} is rejected: {Reason}. Further rejections are not logged for ten seconds")]
    private static partial void LogRefusal(ILogger logger, EndPoint? caller, string reason);

    [LoggerMessage(EventId = 3, Level = LogLevel.Error, Message =
        "The new TLS files cannot be used, so the old ones stay in use: {Problem}")]
    private static partial void LogUnusable(ILogger logger, string problem);

    [LoggerMessage(EventId = 4, Level = LogLevel.Error, Message =
        "The certificate in '{Path}' expired at {End:u}, so clients reject it. Replace the file; no restart is "
        + "needed")]
    private static partial void LogEnded(ILogger logger, string path, DateTime end);

    [LoggerMessage(EventId = 20, Level = LogLevel.Warning, Message = "{Text}")]
    private static partial void LogWideTrust(ILogger logger, string text);
}
