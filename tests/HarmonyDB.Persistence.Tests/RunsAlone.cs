using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>The tests that observe the whole process, such as its metrics. They run after the others.</summary>
[CollectionDefinition(nameof(RunsAlone), DisableParallelization = true)]
public sealed class RunsAlone;
