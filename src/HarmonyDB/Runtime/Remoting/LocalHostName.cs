using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using HarmonyDB.Configuration;

namespace HarmonyDB.Remoting;

/// <summary>Finds the address at which a node can listen under one of its own host names.</summary>
internal static class LocalHostName
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Waits until a name resolves to an address of this machine. A new pod's name often resolves only some seconds
    /// after it starts, or at first to its predecessor.
    /// </summary>
    /// <param name="host">A host name. An IP address is returned as it is.</param>
    /// <param name="timeout">How long to wait.</param>
    /// <param name="warn">Receives a sentence when the wait begins, and when its reason changes.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>The first of the name's addresses that is local.</returns>
    /// <exception cref="ConfigurationProblemException">The name has no local address when the time is up.</exception>
    public static Task<IPAddress> ResolveAsync(
        string host, TimeSpan timeout, Action<string> warn, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(host);
        ArgumentNullException.ThrowIfNull(warn);
        return ResolveAsync(host, AddressFamily.Unspecified, timeout, warn, LookUpAsync, cancellationToken);
    }

    /// <summary>The addresses of a name; none if it does not resolve.</summary>
    internal static async Task<IPAddress[]> LookUpAsync(string host, CancellationToken cancellationToken)
    {
        try
        {
            // The resolver does not always react to cancellation.
            return await Dns.GetHostAddressesAsync(host, cancellationToken)
                .WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (SocketException)
        {
            return [];
        }
    }

    internal static async Task<IPAddress> ResolveAsync(
        string host,
        AddressFamily preferred,
        TimeSpan timeout,
        Action<string> warn,
        Func<string, CancellationToken, Task<IPAddress[]>> lookUp,
        CancellationToken cancellationToken)
    {
        if (IPAddress.TryParse(host, out IPAddress? literal))
        {
            return literal;
        }

        long start = Stopwatch.GetTimestamp();
        string? reported = null;
        while (true)
        {
            IPAddress[] addresses = await lookUp(host, cancellationToken).ConfigureAwait(false);
            IEnumerable<IPAddress> ranked = addresses.OrderBy(a => (a.IsIPv6LinkLocal, a.AddressFamily != preferred));
            if (ranked.FirstOrDefault(IsLocal) is { } local)
            {
                return local;
            }

            string problem = addresses.Length == 0
                ? $"The name {host} does not resolve"
                : $"The name {host} resolves to {string.Join(", ", addresses.Select(a => a.ToString()).Order())}, "
                    + "which is not an address of this machine";
            if (Stopwatch.GetElapsedTime(start) >= timeout)
            {
                throw new ConfigurationProblemException(
                    $"{problem}. Correct the name or its DNS record, or give the addresses to listen at in "
                    + "harmony.peer.listen and harmony.server.listen.")
                {
                    IsTransient = true,
                };
            }

            if (problem != reported)
            {
                warn($"{problem}. Waiting for up to {timeout.TotalSeconds} s (harmony.resolve-timeout).");
                reported = problem;
            }

            await Task.Delay(RetryInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    private static bool IsLocal(IPAddress address)
    {
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(address, 0));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
