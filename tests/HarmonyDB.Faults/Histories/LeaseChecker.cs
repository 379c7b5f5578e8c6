using System.Diagnostics;
using System.Globalization;

namespace HarmonyDB.Faults.Histories;

/// <summary>
/// A lease never ends early: not before its time to live has passed since its last acknowledged renewal began. And it
/// ends in time: when nothing is done to the cluster and its term stays, it is gone at the latest one time to live and
/// <see cref="LateMaximum"/> after the calm began or the lease was abandoned, whichever was later. A new leader may
/// give a lease all its time again, so that faults that follow each other closely keep one alive: only calm counts.
/// </summary>
/// <param name="calm">When nothing was done to the cluster.</param>
internal sealed class LeaseChecker(IReadOnlyList<(long Begin, long End)> calm)
{
    /// <summary>
    /// How much later a lease may end: the longest election timeout, which a new leader adds, and what a busy machine
    /// takes to propose, apply and report it.
    /// </summary>
    public static readonly TimeSpan LateMaximum = TimeSpan.FromSeconds(5);

    /// <summary>How late the latest lease was that ended in calm.</summary>
    public TimeSpan Latest { get; private set; }

    /// <summary>Checks a lease.</summary>
    /// <returns>What is wrong; null for nothing.</returns>
    public string? Check(LeaseRecord lease)
    {
        if (lease.WasRevoked)
        {
            return null;
        }

        if (lease.Gone is { } gone && Stopwatch.GetElapsedTime(lease.Renewed, gone) < lease.TimeToLive)
        {
            return string.Create(
                CultureInfo.InvariantCulture,
                $"lease {lease.Id} of {lease.TimeToLive.TotalSeconds} s was gone "
                    + $"{Stopwatch.GetElapsedTime(lease.Renewed, gone).TotalSeconds:F3} s after its "
                    + $"last renewal began");
        }

        foreach (var (begin, end) in calm)
        {
            var from = Math.Max(begin, lease.LetGo);
            var until = Math.Min(end, lease.Gone ?? long.MaxValue);
            if (until <= from)
            {
                continue;
            }

            var late = Stopwatch.GetElapsedTime(from, until) - lease.TimeToLive;
            Latest = late > Latest ? late : Latest;
            if (late > LateMaximum)
            {
                return string.Create(
                    CultureInfo.InvariantCulture,
                    $"lease {lease.Id} of {lease.TimeToLive.TotalSeconds} s was still there {late.TotalSeconds:F1} s "
                        + $"after its time, in calm");
            }
        }

        return null;
    }
}
