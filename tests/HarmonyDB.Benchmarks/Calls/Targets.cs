namespace HarmonyDB.Benchmarks.Calls;

/// <summary>The ratios that a call must reach with one caller on one node; 0 for none.</summary>
internal readonly record struct Targets(Target Embedded, Target Connected)
{
    private const int ManyCallers = 32;
    private const double WithManyCallers = 2;

    /// <summary>The ratio that a cell must reach; 0 for none.</summary>
    public double For(Cell cell) => (cell.Callers, cell.Way) switch
    {
        (ManyCallers, _) => WithManyCallers,
        (1, Deployment.Embedded) => Embedded.At(cell.Size),
        (1, Deployment.Connected) => Connected.At(cell.Size),
        _ => 0,
    };
}

/// <summary>A ratio to reach, from a size on.</summary>
internal readonly record struct Target(double Ratio, int FromSize = 0)
{
    public static implicit operator Target(double ratio) => new(ratio);

    /// <summary>A lead to keep. It was measured with 200,000 entries, and depends on the size.</summary>
    public static Target Hold(double ratio) => new(ratio, 200_000);

    public double At(int size) => size >= FromSize ? Ratio : 0;
}
