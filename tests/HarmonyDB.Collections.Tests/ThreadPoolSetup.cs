using System.Runtime.CompilerServices;

namespace HarmonyDB.Collections.Tests;

/// <summary>Gives the thread pool the minimum of the other test projects.</summary>
internal static class ThreadPoolSetup
{
    [ModuleInitializer]
    public static void Run() => ThreadPool.SetMinThreads(Math.Max(32, Environment.ProcessorCount), 1);
}
