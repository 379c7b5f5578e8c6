namespace HarmonyDB.Benchmarks.Links;

/// <summary>Ensures that a follower's figure is not measured on a member that has become the leader.</summary>
internal static class Roles
{
    private const int MaxAttempts = 3;

    /// <summary>Runs a load, and repeats it if there was an election meanwhile.</summary>
    /// <param name="leaderTerms">Gets the term in which each member leads, or 0.</param>
    /// <param name="load">Takes the leader's position.</param>
    public static async Task<T> HoldAsync<T>(Func<Task<long[]>> leaderTerms, Func<int, Task<T>> load)
    {
        for (int attempt = 0; attempt < MaxAttempts; attempt++)
        {
            long[] before = await leaderTerms();
            T result = await load(Array.IndexOf(before, before.Max()));
            long[] after = await leaderTerms();
            if (before.Max() > 0 && before.SequenceEqual(after))
            {
                return result;
            }

            Console.WriteLine("The leader changed, so a measurement is discarded.");
        }

        throw new InvalidOperationException($"The leader changed in {MaxAttempts} measurements in a row.");
    }
}
