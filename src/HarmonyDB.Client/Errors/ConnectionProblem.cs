namespace HarmonyDB.Server.Client;

/// <summary>A known cause of a failed connection.</summary>
internal enum ConnectionProblem
{
    /// <summary>The cause is none of these, or the connection did not fail.</summary>
    Other,

    /// <summary>The client spoke clear text to a TLS port.</summary>
    NodeSpeaksTls,

    /// <summary>The client spoke TLS to a clear-text port.</summary>
    NodeSpeaksClearText,

    /// <summary>The node closed the connection after the TLS handshake.</summary>
    ClientCertificateRejected,

    /// <summary>The TLS handshake failed on this side.</summary>
    NodeCertificateRejected,

    /// <summary>Nothing listens at the endpoint.</summary>
    Refused,

    /// <summary>The endpoint's host name does not resolve.</summary>
    UnknownHost,
}
