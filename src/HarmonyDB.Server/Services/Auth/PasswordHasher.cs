using System.Globalization;
using System.Text.RegularExpressions;

namespace HarmonyDB.Server.Services;

/// <summary>Hashes and verifies passwords with bcrypt, within the bounds of a queue. Thread-safe.</summary>
internal sealed partial class PasswordHasher(HashQueue queue)
{
    /// <summary>bcrypt ignores the rest of a longer password.</summary>
    public const int MaxPasswordBytes = Configuration.ServerAuthSettings.MaxPasswordBytes;

    // No user has an empty name, so new passwords have a line of their own.
    private const string NewPasswords = "";

    private readonly FailedLogins _failed = new();

    /// <summary>The one for all servers of the process, since they share its CPUs: it uses a quarter of them.</summary>
    public static PasswordHasher Shared { get; } =
        new(new HashQueue(Math.Max(1, Environment.ProcessorCount / 4), maxWaiting: 256));

    /// <summary>The work factor of a hash; null if it is not in bcrypt's text form.</summary>
    public static int? CostOf(string hash) => HashForm().Match(hash) is { Success: true } match
        ? int.Parse(match.Groups[1].ValueSpan, CultureInfo.InvariantCulture)
        : null;

    /// <summary>
    /// Takes the place of a hash, so that a client that repeats a wrong password in a loop stays slow. It is no longer
    /// than the hash would take, since other calls of that client may wait behind it.
    /// </summary>
    public static TimeSpan RepeatDelay(int cost) => TimeSpan.FromMilliseconds(32) * Math.Pow(2, cost - 10);

    /// <summary>Hashes a password with a new salt.</summary>
    public Task<string> HashAsync(string password, int cost, CancellationToken cancellationToken) =>
        queue.RunAsync(NewPasswords, () => Bcrypt.HashPassword(password, cost), cancellationToken);

    /// <summary>Whether a password has a hash.</summary>
    /// <param name="user">The name that the caller has given.</param>
    /// <param name="password">The password.</param>
    /// <param name="hash">The stored hash; empty for an unknown user.</param>
    /// <param name="cost">
    /// The work that is done without a usable hash, so that timing does not reveal user names.
    /// </param>
    /// <param name="cancellationToken">Leaves the queue.</param>
    public async Task<bool> VerifyAsync(
        string user, string password, string hash, int cost, CancellationToken cancellationToken)
    {
        UInt128 attempt = _failed.IdOf(user, password, hash);
        if (_failed.Contains(attempt))
        {
            await Task.Delay(RepeatDelay(CostOf(hash) ?? cost), cancellationToken);
            return false;
        }

        return await queue.RunAsync(user, Verify, cancellationToken);

        bool Verify()
        {
            // The same attempt may have been ahead in the line.
            if (!_failed.Contains(attempt) && Matches(password, hash, cost))
            {
                return true;
            }

            _failed.Add(attempt);
            return false;
        }
    }

    private static bool Matches(string password, string hash, int cost)
    {
        if (CostOf(hash) is not null)
        {
            return Bcrypt.Verify(password, hash);
        }

        _ = Bcrypt.HashPassword(password, cost);
        return false;
    }

    [GeneratedRegex(@"^\$2[abxy]\$(0[4-9]|[12][0-9]|3[01])\$[./A-Za-z0-9]{53}\z")]
    private static partial Regex HashForm();
}
