using System.Globalization;

namespace HarmonyDB.Configuration;

/// <summary>The settings cannot be used. Nothing was started and nothing on disk was touched.</summary>
public sealed class ConfigurationProblemException : Exception
{
    /// <summary>Creates the exception.</summary>
    /// <param name="problems">Each problem in a sentence that names the setting and the remedy.</param>
    public ConfigurationProblemException(IReadOnlyList<string> problems)
        : base(problems.Count == 1
            ? Printable(problems[0])
            : $"{problems.Count} settings are wrong:\n  {string.Join("\n  ", problems.Select(Printable))}")
    {
        Problems = [.. problems.Select(Printable)];
    }

    /// <summary>Creates the exception for one problem.</summary>
    public ConfigurationProblemException(string problem)
        : this([problem])
    {
    }

    /// <summary>Each problem in a sentence.</summary>
    public IReadOnlyList<string> Problems { get; }

    /// <summary>Whether the same settings may work later, as when a name does not resolve yet.</summary>
    internal bool IsTransient { get; init; }

    /// <summary>Escapes control and invisible characters: messages quote values, and are shown in terminals.</summary>
    internal static string Printable(string text) => string.Concat(text.Select(c => c switch
    {
        '\t' => @"\t",
        '\n' => @"\n",
        '\r' => @"\r",
        _ when char.IsControl(c) || char.GetUnicodeCategory(c) == UnicodeCategory.Format => $@"\u{(int)c:X4}",
        _ => c.ToString(),
    }));
}
