namespace HarmonyDB.Persistence.Sql;

/// <summary>What a run does.</summary>
internal enum MoveAction
{
    In,
    Back,
    Verify,
    Help,
}

/// <summary>The command line after <c>harmony-move</c>.</summary>
internal sealed class MoveArguments
{
    public const string CommandName = "harmony-move";

    public const string Usage = """
        Usage: harmony-move [back | verify] [OPTION...]

        Copies the journals and snapshot stores of Akka.Persistence.Sql into HarmonyDB, and verifies them.
        Run it while the application runs, and again once that has stopped.

          back                   copies from HarmonyDB into empty SQL tables
          verify                 compares the two, and changes neither

        Options:
          --dry-run              checks the source, and prints what would move and its size
          --data-dir DIRECTORY   the embedded database. Default: the application's directory or connection
                                 string, or else harmony-data
          --compress             stores payloads compressed in HarmonyDB
          --journal PLUGIN=NAME  HarmonyDB's journal for a plugin, as in audit=orders; "sql=" is the default journal
          --only PLUGIN          takes only the journal and the snapshot store with this identifier
          --skip NAME,...        goes on despite what a refusal has named, such as a plugin or a table

        Exit codes: 0 verified, 1 the source is still being written, 2 wrong arguments, 3 refused or failed.
        """;

    public MoveAction Action { get; private set; }

    public bool IsDryRun { get; private set; }

    public bool Compress { get; private set; }

    public string? DataDirectory { get; private set; }

    public string? Only { get; private set; }

    /// <summary>HarmonyDB's journal names, by the identifier of a SQL plugin.</summary>
    public Dictionary<string, string> Journals { get; } = [];

    public HashSet<string> Skipped { get; } = [];

    /// <summary>Reads the arguments.</summary>
    /// <exception cref="FormatException">One is unknown, or lacks its value.</exception>
    public static MoveArguments Parse(IReadOnlyList<string> args)
    {
        var parsed = new MoveArguments();
        var rest = new Queue<string>(args);
        while (rest.TryDequeue(out string? argument))
        {
            switch (argument)
            {
                case "--help" or "-h":
                    return new MoveArguments { Action = MoveAction.Help };
                case "back" when parsed.Action == MoveAction.In:
                    parsed.Action = MoveAction.Back;
                    break;
                case "verify" when parsed.Action == MoveAction.In:
                    parsed.Action = MoveAction.Verify;
                    break;
                case "--dry-run":
                    parsed.IsDryRun = true;
                    break;
                case "--compress":
                    parsed.Compress = true;
                    break;
                case "--data-dir":
                    parsed.DataDirectory = ValueOf(argument);
                    break;
                case "--only":
                    parsed.Only = ValueOf(argument);
                    break;
                case "--skip":
                    parsed.Skipped.UnionWith(ValueOf(argument).Split(','));
                    break;
                case "--journal":
                    parsed.AddJournal(ValueOf(argument));
                    break;
                case ['-', '-', ..] when argument.Contains(':', StringComparison.Ordinal):
                    // A key of the host's configuration, which has read it already.
                    if (!argument.Contains('=', StringComparison.Ordinal))
                    {
                        rest.TryDequeue(out _);
                    }

                    break;
                case "--environment" or "--contentRoot":
                    ValueOf(argument);
                    break;
                default:
                    // Only up to a value, which may be a password.
                    throw new FormatException($"Unknown argument '{argument.Split('=')[0]}'.");
            }
        }

        return parsed;

        string ValueOf(string option) => rest.TryDequeue(out string? value) && value is not ("" or ['-', '-', ..])
            ? value
            : throw new FormatException($"{option} needs a value.");
    }

    private void AddJournal(string pair)
    {
        if (pair.Split('=', 2) is not [[_, ..] plugin, var name])
        {
            throw new FormatException("--journal needs PLUGIN=NAME, such as audit=orders.");
        }

        Journals[plugin] = name;
    }
}
