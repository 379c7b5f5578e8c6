namespace HarmonyDB.Samples.Migration;

/// <summary>The tool's command line.</summary>
internal sealed record MoveOptions(string Postgres, string Directory)
{
    public const string Usage = """
        usage: demo CONNECTION
               in|out|verify CONNECTION DIRECTORY [OPTION...]

          --config FILE   the application's HOCON, for the settings of Akka.Persistence.Sql
          --plugin NAME   the plugins' section in it (the file's default plugins, or sql)
          --journal NAME  HarmonyDB's journal; '' is the default one
          --skip NAME,... tables or columns that are not this journal's, although they look so
          --compress      in: stores the payloads compressed
        """;

    public string? ConfigFile { get; init; }

    public string? Plugin { get; init; }

    public string? Journal { get; init; }

    public string[] Skipped { get; init; } = [];

    public bool Compress { get; init; }

    /// <summary>These with further options; null if one is unknown.</summary>
    public MoveOptions? With(string[] options) => options switch
    {
        [] => this,
        ["--config", var file, .. var rest] => (this with { ConfigFile = file }).With(rest),
        ["--plugin", var name, .. var rest] => (this with { Plugin = name }).With(rest),
        ["--journal", var name, .. var rest] => (this with { Journal = name }).With(rest),
        ["--skip", var list, .. var rest] => (this with { Skipped = [.. Skipped, .. list.Split(',')] }).With(rest),
        ["--compress", .. var rest] => (this with { Compress = true }).With(rest),
        _ => null,
    };
}
