using System.CommandLine;
using HarmonyDB.Cli.Errors;

namespace HarmonyDB.Cli.CommandLine;

/// <summary>One command of <c>harmony</c>: its syntax and what it does.</summary>
internal interface ICommand
{
    /// <summary>Command lines that show it in use, for its help.</summary>
    string[] Examples { get; }

    /// <summary>What its help says below the options; lines are separated by line feeds.</summary>
    string Notes => "";

    /// <summary>Whether it runs until it is interrupted. It then also ends when its output's reader is gone.</summary>
    bool Lasts => false;

    /// <summary>Whether it accepts <c>-w csv</c>.</summary>
    bool WritesCsv => false;

    /// <summary>What the user can do when the outcome is unknown.</summary>
    string UnknownOutcomeRemedy => "read the key to see whether it was written, then write it again if it was not";

    /// <summary>Describes the command's syntax. Its action is set by the caller to <see cref="RunAsync"/>.</summary>
    Command Describe();

    /// <summary>Does it.</summary>
    /// <returns>One of <see cref="ExitCode"/>.</returns>
    /// <exception cref="CommandException">It cannot continue, for a reason that the user can fix.</exception>
    Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken);
}
