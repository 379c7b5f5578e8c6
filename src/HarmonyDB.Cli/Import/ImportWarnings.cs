using System.Runtime.CompilerServices;

namespace HarmonyDB.Cli.Import;

/// <summary>Reports the first warning of each kind, so that a large file cannot flood the terminal.</summary>
/// <param name="report">Receives each warning.</param>
internal sealed class ImportWarnings(Action<string> report)
{
    private readonly HashSet<(string File, int Line)> _kinds = [];
    private readonly List<string> _reported = [];

    /// <summary>The warnings so far.</summary>
    public IReadOnlyList<string> Reported => _reported;

    /// <summary>Reports a warning, unless the same call site has reported one.</summary>
    public void Add(string warning, [CallerFilePath] string file = "", [CallerLineNumber] int line = 0)
    {
        if (_kinds.Add((file, line)))
        {
            _reported.Add(warning);
            report(warning);
        }
    }
}
