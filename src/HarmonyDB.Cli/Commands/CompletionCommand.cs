using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;

namespace HarmonyDB.Cli.Commands;

/// <summary><c>harmony completion</c>: prints the script that connects a shell to <see cref="Completions"/>.</summary>
internal sealed class CompletionCommand(CommandHost host, GlobalOptions globals) : ICommand
{
    private static readonly Dictionary<string, string> Scripts = new()
    {
        ["bash"] = """
            _harmony() {
              local IFS=$'\n'
              COMPREPLY=($(harmony __complete "${COMP_WORDS[@]:1:COMP_CWORD-1}" "+$2" 2>/dev/null))
            }
            complete -o default -F _harmony harmony
            """,
        ["zsh"] = """
            #compdef harmony
            _harmony() {
              local -a found
              found=(${(f)"$(harmony __complete "${(@)words[2,CURRENT-1]}" "+$PREFIX" 2>/dev/null)"})
              if (( $#found )); then compadd -- $found; else _files; fi
            }
            if [[ $funcstack[1] == _harmony ]]; then _harmony "$@"; else compdef _harmony harmony; fi
            """,
        ["fish"] = """
            function __harmony_complete
                set -l words (commandline -opc)
                set -e words[1]
                set -l partial (commandline -ct)
                set -l found (harmony __complete $words "+$partial" 2>/dev/null)
                if set -q found[1]
                    printf '%s\n' $found
                else
                    __fish_complete_path "$partial"
                end
            end
            complete -c harmony -f -a '(__harmony_complete)'
            """,
        ["powershell"] = """
            Register-ArgumentCompleter -Native -CommandName harmony -ScriptBlock {
                param($partial, $command, $cursor)
                $words = @($command.CommandElements | Select-Object -Skip 1 |
                    Where-Object { $_.Extent.EndOffset -lt $cursor } | ForEach-Object { $_.Extent.Text })
                harmony __complete @words "+$partial" 2>$null
            }
            """,
    };

    private readonly Argument<string> _shell = new("SHELL") { Description = "The shell." };

    /// <inheritdoc/>
    public string[] Examples => ["harmony completion bash"];

    /// <inheritdoc/>
    public string Notes => """
        Add one line to the shell's startup file:
          bash        source <(harmony completion bash)
          zsh         source <(harmony completion zsh)      # after compinit
          fish        harmony completion fish | source
          PowerShell  harmony completion powershell | Out-String | Invoke-Expression
        """.ReplaceLineEndings("\n");

    /// <inheritdoc/>
    public Command Describe()
    {
        _shell.AcceptOnlyFromAmong([.. Scripts.Keys]);
        var command = new Command("completion", "Print a script for Tab completion in a shell.") { _shell };
        globals.RefuseIn(command);
        return command;
    }

    /// <inheritdoc/>
    public Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        host.Terminal.WriteLine(Scripts[arguments.GetRequiredValue(_shell)].ReplaceLineEndings("\n"));
        return Task.FromResult(ExitCode.Success);
    }
}
