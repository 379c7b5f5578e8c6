namespace HarmonyDB.Benchmarks;

/// <summary>Runs the load that a line names in one ActorSystem, and returns its figures.</summary>
internal delegate Task<double[]> LoadHost(string line);
