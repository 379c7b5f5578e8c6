using System.Net.Sockets;
using System.Security.Authentication;
using System.Xml;

namespace HarmonyDB.Archive;

/// <summary>Replaces the SDKs' exceptions, whose messages can repeat a request's credentials.</summary>
internal static class StoreErrors
{
    public const string TryAgain = "Try again later.";

    private const string CheckNetwork = "Check the endpoint and the network.";

    public static bool IsTransient(int status) => status is 408 or 429 or (>= 500 and not 501);

    public static string RemedyOf(int status) => status switch
    {
        401 or 403 => "Check the credentials, their permissions and the clock. If it is missing, create it.",
        404 => "Create it, or correct the URL.",
        501 => "It lacks a feature that the archive needs. Use a service that supports writes with If-None-Match.",
        _ => "Check the URL's options and the credentials.",
    };

    /// <summary>An error response. The remedy is shown unless the error is transient.</summary>
    public static ArchiveStoreException Rejected(
        string place, int status, string? code, bool isTransient, string remedy) =>
        new($"{place} responded with {$"{status} {code}".TrimEnd()}. {(isTransient ? TryAgain : remedy)}", isTransient);

    /// <summary>A failure of the connection or of a response's body; null for any other.</summary>
    public static ArchiveStoreException? OfNetwork(string place, Exception error)
    {
        Exception[] causes = [.. CausesOf(error)];
        if (causes.OfType<AuthenticationException>().FirstOrDefault() is { } tls)
        {
            return new(
                $"{place} failed the TLS handshake: {tls.Message.TrimEnd('.')}. "
                + "Check the endpoint, and that this machine trusts its certificate.",
                isTransient: false);
        }

        if (causes[^1] is SocketException or OperationCanceledException or TimeoutException)
        {
            return new($"{place} is unreachable: {causes[^1].Message.TrimEnd('.')}. {CheckNetwork}", isTransient: true);
        }

        // The other subclasses of IOException are about files, such as a missing token.
        bool isBroken = causes.Any(cause =>
            cause is HttpRequestException or HttpIOException or XmlException || cause.GetType() == typeof(IOException));
        return isBroken ? BrokenResponse(place) : null;
    }

    public static ArchiveStoreException BrokenResponse(string place) =>
        new($"{place} sent an incomplete or damaged response. {CheckNetwork}", isTransient: true);

    public static ArchiveStoreException Unusable(string place, Exception error, string remedy) =>
        new($"{place} cannot be used ({CausesOf(error).Last().GetType().Name}). {remedy}", isTransient: false);

    /// <summary>An exception and its causes, from the outside in. Of several attempts it follows the last.</summary>
    public static IEnumerable<Exception> CausesOf(Exception? error)
    {
        while (error is not null)
        {
            yield return error;
            error = error is AggregateException { InnerExceptions: [.., var last] } ? last : error.InnerException;
        }
    }
}
