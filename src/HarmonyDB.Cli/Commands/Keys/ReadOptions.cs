using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Keys;

/// <summary>The options that <c>get</c> and <c>range</c> share.</summary>
internal sealed class ReadOptions
{
    private readonly Option<long> _limit = new("--limit")
    {
        Description = "The maximum number of keys to print; 0 for all.",
        HelpName = "N",
    };

    private readonly Option<bool> _serializable = new("--serializable")
    {
        Description = "Read the node's local state without asking the leader. Works without a quorum, but may be "
            + "stale.",
    };

    private readonly Option<long> _revision = RevisionOption("Read this revision instead of the latest.");
    private readonly Option<bool> _keysOnly = new("--keys-only") { Description = "Leave values out." };
    private readonly Option<bool> _countOnly = new("--count-only") { Description = "Print only the number of keys." };

    /// <summary>Creates a <c>--rev</c> option; 0 if it is not given.</summary>
    public static Option<long> RevisionOption(string description)
    {
        var option = new Option<long>("--rev") { Description = description, HelpName = "REVISION" };
        option.Expect(revision => revision >= 0, "--rev is a revision, so it must be 0 or more.");
        return option;
    }

    /// <summary>Adds them to a command.</summary>
    public void AddTo(Command command)
    {
        command.Add(_limit);
        command.Add(_revision);
        command.Add(_serializable);
        command.Add(_keysOnly);
        command.Add(_countOnly);
        _limit.Expect(limit => limit >= 0, "--limit must be 0 or more.");
        command.Validators.Add(result =>
        {
            if (result.GetValue(_keysOnly) && result.GetValue(_countOnly))
            {
                result.AddError("--keys-only and --count-only exclude each other.");
            }
        });
    }

    /// <summary>A request for a range with these options.</summary>
    public RangeRequest Request(ParseResult result, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> rangeEnd) =>
        new(key, rangeEnd)
        {
            Limit = result.GetValue(_limit),
            Revision = result.GetValue(_revision),
            Serializable = result.GetValue(_serializable),
            KeysOnly = result.GetValue(_keysOnly),
            CountOnly = result.GetValue(_countOnly),
        };
}
