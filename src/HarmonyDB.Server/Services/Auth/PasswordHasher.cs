using System.Globalization;
using System.Text.RegularExpressions;
using HarmonyDB.Client;
using Bcrypt = BCrypt.Net.BCrypt;

namespace HarmonyDB.Server.Services;

/// <summary>
/// Runs bcrypt on few threads outside the thread pool, so that a storm of logins cannot starve Raft or other requests.
/// </summary>
/// <param name="threads">The most hashes at a time.</param>
/// <param name="maxWaiting">The most that wait for a thread; further ones are rejected as too many requests.</param>
internal sealed partial class PasswordHasher(int threads, int maxWaiting)
{
    /// <summary>bcrypt ignores the rest of a longer password.</summary>
    public const int MaxPasswordBytes = 72;

    private readonly SemaphoreSlim _threads = new(threads);
    private int _admitted;

    /// <summary>The one for all servers of the process, since they share its CPUs: it uses a quarter of them.</summary>
    public static PasswordHasher Shared { get; } = new(Math.Max(1, Environment.ProcessorCount / 4), maxWaiting: 256);

    /// <summary>The work factor of a hash; null if it is not in bcrypt's text form.</summary>
    public static int? CostOf(string hash) => HashForm().Match(hash) is { Success: true } match
        ? int.Parse(match.Groups[1].ValueSpan, CultureInfo.InvariantCulture)
        : null;

    /// <summary>Hashes a password with a new salt.</summary>
    public Task<string> HashAsync(string password, int cost, CancellationToken cancellationToken) =>
        RunAsync(() => Bcrypt.HashPassword(password, cost), cancellationToken);

    /// <summary>Whether a password has a hash.</summary>
    /// <param name="password">The password.</param>
    /// <param name="hash">The stored hash; empty for an unknown user.</param>
    /// <param name="cost">
    /// The work that is done without a usable hash, so that timing does not reveal user names.
    /// </param>
    /// <param name="cancellationToken">Leaves the queue.</param>
    public Task<bool> VerifyAsync(string password, string hash, int cost, CancellationToken cancellationToken) =>
        RunAsync(
        () =>
        {
            if (CostOf(hash) is not null)
            {
                return Bcrypt.Verify(password, hash);
            }

            _ = Bcrypt.HashPassword(password, cost);
            return false;
        },
        cancellationToken);

    /// <summary>Runs work within the bounds.</summary>
    /// <exception cref="TooManyRequestsException">The queue is full.</exception>
    internal async Task<T> RunAsync<T>(Func<T> work, CancellationToken cancellationToken)
    {
        try
        {
            if (Interlocked.Increment(ref _admitted) > threads + maxWaiting)
            {
                throw new TooManyRequestsException($"{maxWaiting} passwords wait to be hashed already. Retry later.");
            }

            await _threads.WaitAsync(cancellationToken);
            try
            {
                return await Task.Factory.StartNew(
                    work,
                    cancellationToken,
                    TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously,
                    TaskScheduler.Default);
            }
            finally
            {
                _threads.Release();
            }
        }
        finally
        {
            Interlocked.Decrement(ref _admitted);
        }
    }

    [GeneratedRegex(@"^\$2[abxy]\$(0[4-9]|[12][0-9]|3[01])\$[./A-Za-z0-9]{53}\z")]
    private static partial Regex HashForm();
}
