namespace HarmonyDB.Compatibility;

/// <summary>An ordinary program. What it observes must not depend on the clock, on chance or on other rows.</summary>
/// <param name="Name">Its name in the results and in corrections.txt.</param>
/// <param name="Store">Writes its data. It does not run on the data of an earlier release.</param>
/// <param name="Observe">Uses the data, and returns what it saw. A later call must see the same.</param>
internal sealed record Row(string Name, Func<Task> Store, Func<Task<object?>> Observe)
{
    /// <summary>A program that needs no earlier data, and so does not run on that of a release.</summary>
    public Row(string name, Func<Task<object?>> observe)
        : this(name, () => Task.CompletedTask, observe) => StoresData = false;

    public bool StoresData { get; } = true;

    /// <summary>Whether <see cref="Store"/> is meant to throw. Earlier releases may have stored its data.</summary>
    public bool IsRefused { get; init; }

    /// <summary>The type of the exception of a call that is meant to fail.</summary>
    public static async Task<string> FailureOfAsync(Func<Task> call)
    {
        try
        {
            await call();
            return "none";
        }
        catch (Exception e)
        {
            return e.GetType().Name;
        }
    }
}
