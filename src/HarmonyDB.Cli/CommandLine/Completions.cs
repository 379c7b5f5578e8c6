using System.CommandLine;
using System.CommandLine.Completions;

namespace HarmonyDB.Cli.CommandLine;

/// <summary>Finds the words that can complete a command line. The shells' scripts ask for them on each Tab.</summary>
internal static class Completions
{
    /// <summary>
    /// The first argument of such a request. The finished words follow, then the word at the cursor with a <c>+</c>
    /// before it, because some shells do not pass an empty argument.
    /// </summary>
    public const string Request = "__complete";

    /// <summary>The candidates, sorted. Without any, the shell offers file names.</summary>
    /// <param name="root">The command tree.</param>
    /// <param name="optionsOf">The options that a command accepts.</param>
    /// <param name="words">The finished words after <c>harmony</c>.</param>
    /// <param name="partial">The word at the cursor.</param>
    public static IEnumerable<string> Find(
        Command root, Func<Command, IEnumerable<Option>> optionsOf, IEnumerable<string> words, string partial)
    {
        Command command = root;
        Option? awaitsValue = null;
        foreach (string word in words)
        {
            if (word == "--")
            {
                return [];
            }

            if (awaitsValue is not null)
            {
                // Bash splits --option=value into three words.
                awaitsValue = word == "=" ? awaitsValue : null;
                continue;
            }

            command = command.Subcommands.FirstOrDefault(c => c.Name == word || c.Aliases.Contains(word)) ?? command;
            awaitsValue = optionsOf(command).FirstOrDefault(
                o => o.Arity.MinimumNumberOfValues > 0 && (o.Name == word || o.Aliases.Contains(word)));
        }

        IEnumerable<string> candidates = awaitsValue is not null ? Values(awaitsValue)
            : partial.StartsWith('-') ? Names(optionsOf(command))
            : Names(command.Subcommands).Concat(command.Arguments.SelectMany(Values));
        return candidates.Where(c => c.StartsWith(partial, StringComparison.Ordinal)).Distinct()
            .Order(StringComparer.Ordinal);
    }

    private static IEnumerable<string> Names(IEnumerable<Symbol> symbols) =>
        symbols.Where(symbol => !symbol.Hidden).Select(symbol => symbol.Name);

    private static IEnumerable<string> Values(Symbol symbol) =>
        symbol.GetCompletions(CompletionContext.Empty).Select(item => item.Label);
}
