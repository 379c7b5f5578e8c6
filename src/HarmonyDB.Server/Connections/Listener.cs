using System.Net;

namespace HarmonyDB.Server.Connections;

/// <summary>A socket that the server listens at. Connections to one for metrics have it as a feature.</summary>
/// <param name="Endpoint">Its address.</param>
/// <param name="UsesTls">Whether it speaks TLS.</param>
/// <param name="IsForMetrics">Whether it serves only metrics and health checks.</param>
internal sealed record Listener(IPEndPoint Endpoint, bool UsesTls, bool IsForMetrics)
{
    public Uri Url => new($"{(UsesTls ? "https" : "http")}://{Endpoint}");
}
