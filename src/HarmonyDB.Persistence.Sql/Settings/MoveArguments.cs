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
        Run it while the application runs, and again with --last-run once that has stopped.

          back                   copies from HarmonyDB into empty SQL tables
          verify                 compares the two, and changes neither

        Options:
          --dry-run              checks the source and the servers' login, and prints what would move
          --last-run             compares only what is new since the last complete run, and counts the rest
          --after-switch         verify: allows for what the application has written to HarmonyDB since
          --keep-offsets         back: keeps the events' offsets. This is the default
          --new-offsets          back: numbers the events from 1, so saved offsets must be translated
          --data-dir DIRECTORY   the embedded database. Default: the application's directory or connection
                                 string, or else harmony-data
          --compress             stores payloads compressed in HarmonyDB
          --journal PLUGIN=NAME  HarmonyDB's journal for a plugin, as in audit=orders; "sql=" is the default journal
          --only PLUGIN          takes only the journal and the snapshot store with this identifier
          --serializer-id N      for rows without one, in place of the application's types; Akka.NET's JSON is 1
          --skip NAME,...        goes on despite what a refusal has named, such as a plugin or a table

        Exit codes: 0 verified, 1 the source is still being written, 2 wrong arguments, 3 refused or failed.
        """;

    public MoveAction Action { get; private set; }

    public bool IsDryRun { get; private set; }

    public bool IsLastRun { get; private set; }

    public bool IsAfterSwitch { get; private set; }

    /// <summary>Whether the way back keeps the events' offsets; null if no option says so.</summary>
    public bool? KeepsOffsets { get; private set; }

    public int? SerializerId { get; private set; }

    /// <summary>Keys of the host's configuration. A host takes one that follows a flag for that flag's value.</summary>
    public List<(string Key, string Value, bool FollowsFlag)> Settings { get; } = [];

    /// <summary>The host's own options that follow a flag, so that it has not read them.</summary>
    public List<(string Key, string Value)> UnreadHostOptions { get; } = [];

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
        for (string? previous = null; rest.TryDequeue(out string? argument); previous = argument)
        {
            bool followsFlag = previous is "--dry-run" or "--compress" or "--last-run" or "--after-switch"
                or "--keep-offsets" or "--new-offsets";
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
                case "--last-run":
                    parsed.IsLastRun = true;
                    break;
                case "--after-switch":
                    parsed.IsAfterSwitch = true;
                    break;
                case "--keep-offsets" or "--new-offsets":
                    parsed.KeepsOffsets = argument == "--keep-offsets";
                    break;
                case "--serializer-id":
                    parsed.SerializerId = int.TryParse(ValueOf(argument), provider: null, out int id)
                        ? id
                        : throw new FormatException("--serializer-id needs a number.");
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
                    string[] pair = argument[2..].Split('=', 2);
                    if ((pair.ElementAtOrDefault(1) ?? (rest.Count > 0 ? rest.Dequeue() : null)) is { } setting)
                    {
                        parsed.Settings.Add((pair[0], setting, followsFlag));
                    }

                    break;
                case "--environment" or "--contentRoot" when followsFlag:
                    parsed.UnreadHostOptions.Add((argument[2..], ValueOf(argument)));
                    break;
                case "--environment" or "--contentRoot":
                    ValueOf(argument);
                    break;
                default:
                    // Only up to a value, which may be a password.
                    throw new FormatException($"Unknown argument '{argument.Split('=')[0]}'.");
            }
        }

        parsed.RequireAction(parsed.IsLastRun, MoveAction.In, "--last-run is for a move into HarmonyDB.");
        parsed.RequireAction(parsed.IsAfterSwitch, MoveAction.Verify, "--after-switch is an option of verify.");
        parsed.RequireAction(
            parsed.KeepsOffsets is not null, MoveAction.Back, "--keep-offsets and --new-offsets are options of back.");
        return parsed;

        string ValueOf(string option) => rest.TryDequeue(out string? value) && value is not ("" or ['-', '-', ..])
            ? value
            : throw new FormatException($"{option} needs a value.");
    }

    private void RequireAction(bool isGiven, MoveAction action, string otherwise)
    {
        if (isGiven && Action != action)
        {
            throw new FormatException(otherwise);
        }
    }

    private void AddJournal(string pair)
    {
        if (pair.Split('=', 2) is not [{ Length: > 0 } plugin, var name])
        {
            throw new FormatException("--journal needs PLUGIN=NAME, such as audit=orders.");
        }

        Journals[plugin] = name;
    }
}
