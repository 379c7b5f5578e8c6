using Xunit;

// Most tests of clusters wait, so more of them run at once than there are CPUs.
[assembly: CollectionBehavior(MaxParallelThreads = 4)]

namespace HarmonyDB.Tests;

/// <summary>The tests that observe the whole process, such as its metrics. They run after the others.</summary>
[CollectionDefinition(nameof(RunsAlone), DisableParallelization = true)]
public sealed class RunsAlone;
