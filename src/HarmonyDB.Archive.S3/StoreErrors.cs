using System.Net.Sockets;
using System.Security.Authentication;

namespace HarmonyDB.Archive;

/// <summary>Replaces the SDKs' exceptions, whose messages can repeat a request's credentials.</summary>
internal static class StoreErrors
{
    public static IOException Rejected(string place, int status, string? code) => new(
        $"{place} responded with {$"{status} {code}".TrimEnd()}. " + status switch
        {
            401 or 403 => "Check the credentials, their permissions and the clock. If it is missing, create it.",
            404 => "Create it, or correct the URL.",
            409 or 429 or >= 500 => "Try again later.",
            _ => "Check the URL's options and the credentials.",
        });

    public static IOException Failed(string place, Exception error, string remedy) =>
        error.InnerException is { } cause && error is not AuthenticationException ? Failed(place, cause, remedy)
        : error is SocketException or AuthenticationException or HttpIOException or OperationCanceledException
            ? new($"{place} is unreachable: {error.Message.TrimEnd('.')}. Check the endpoint and the network.")
        : new($"{place} cannot be used ({error.GetType().Name}). {remedy}");
}
