namespace HarmonyDB.Benchmarks.Calls;

/// <summary>Data that rows need, and how each side is filled with it.</summary>
internal sealed record Fixture(string Name, Func<HarmonyData, Task> Ours, Func<SqlSession, DataSet, Task> Peer)
{
    /// <summary>The fixture of which this is a copy. Writes do not change the copy.</summary>
    public Fixture? CopyOf { get; init; }

    /// <summary>This fixture, after the one that it copies.</summary>
    public IEnumerable<Fixture> WithOriginal() => CopyOf is null ? [this] : [CopyOf, this];
}
