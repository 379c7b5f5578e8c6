using Akka.Actor;

namespace HarmonyDB.Configuration;

/// <summary>Refuses an application that was built in a way in which no node can work.</summary>
internal static class BuildCheck
{
    private static readonly Version FirstUnsupportedAkka = new(1, 6);

    /// <exception cref="ConfigurationProblemException">It was.</exception>
    public static void Run()
    {
        // The trimmer cannot follow a name that is computed.
        bool isTrimmed = Type.GetType($"{typeof(BuildCheck).FullName}+Unreferenced") is null;
        if (ProblemOf(isTrimmed, typeof(ActorSystem).Assembly.GetName().Version) is { } problem)
        {
            throw new ConfigurationProblemException(problem);
        }
    }

    public static string? ProblemOf(bool isTrimmed, Version? akka)
    {
        if (isTrimmed)
        {
            return "The application is fully trimmed, but Akka.NET and HarmonyDB load types by name. Publish it with "
                + "<TrimMode>partial</TrimMode>, and without PublishAot.";
        }

        return akka >= FirstUnsupportedAkka
            ? $"This release of HarmonyDB does not work with Akka.NET {akka}. Use Akka.NET 1.5, or upgrade HarmonyDB."
            : null;
    }

    /// <summary>Nothing refers to this type, so trimming this assembly removes it.</summary>
    internal static class Unreferenced;
}
