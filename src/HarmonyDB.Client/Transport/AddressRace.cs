using System.Net;
using System.Net.Sockets;
using System.Runtime.ExceptionServices;

namespace HarmonyDB.Server.Client;

/// <summary>Connects to the first of a name's addresses that responds (RFC 8305, section 5).</summary>
internal static class AddressRace
{
    private static readonly TimeSpan AttemptDelay = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// Begins an attempt for each address in turn: after a short delay, or as soon as an earlier one has failed. The
    /// first that succeeds ends the others.
    /// </summary>
    /// <param name="addresses">In the order of preference.</param>
    /// <param name="connect">Makes one attempt.</param>
    /// <param name="cancellationToken">Ends all attempts.</param>
    public static async Task<Stream> ConnectAsync(
        IReadOnlyList<IPAddress> addresses,
        Func<IPAddress, CancellationToken, Task<Stream>> connect,
        CancellationToken cancellationToken)
    {
        using var race = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        List<Task<Stream>> attempts = [];
        Exception? failure = null;
        try
        {
            for (int next = 0; next < addresses.Count || attempts.Count > 0;)
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (next < addresses.Count)
                {
                    attempts.Add(connect(addresses[next++], race.Token));
                }

                Task delay = Task.Delay(next < addresses.Count ? AttemptDelay : Timeout.InfiniteTimeSpan, race.Token);
                await Task.WhenAny([.. attempts, delay]).ConfigureAwait(false);
                foreach (Task<Stream> ended in attempts.FindAll(attempt => attempt.IsCompleted))
                {
                    attempts.Remove(ended);
                    if (ended.IsCompletedSuccessfully)
                    {
                        return await ended.ConfigureAwait(false);
                    }

                    // A failed TLS handshake explains more than an address at which nothing listens.
                    if (failure is null or SocketException)
                    {
                        failure = ended.Exception?.InnerException;
                    }
                }
            }
        }
        finally
        {
            await race.CancelAsync().ConfigureAwait(false);
            attempts.ForEach(loser => _ = CloseAsync(loser));
        }

        cancellationToken.ThrowIfCancellationRequested();
        ExceptionDispatchInfo.Throw(failure ?? new SocketException((int)SocketError.NoData));
        return null;
    }

    private static async Task CloseAsync(Task<Stream> attempt)
    {
        await ((Task)attempt).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (attempt.IsCompletedSuccessfully)
        {
            Stream unused = await attempt.ConfigureAwait(false);
            await unused.DisposeAsync().ConfigureAwait(false);
        }
    }
}
