using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;

namespace HarmonyDB.Cli.Commands.Leases;

/// <summary>A lease's id on the command line: hexadecimal digits, as etcdctl has it.</summary>
internal static class LeaseId
{
    /// <summary>As commands print it.</summary>
    public static string Text(long id) => id.ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>An argument that is one.</summary>
    public static Argument<long> Argument() => new("ID")
    {
        Description = "The lease ID, as harmony lease grant and list print it.",
        CustomParser = Parse,
    };

    /// <summary>An option that is one, 0 if it is not given.</summary>
    public static Option<long> Option(string name, string description) =>
        new(name) { Description = description, HelpName = "ID", CustomParser = Parse };

    private static long Parse(ArgumentResult result)
    {
        var text = result.Tokens[0].Value;
        if (long.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var id) && id > 0)
        {
            return id;
        }

        result.AddError($"'{text}' is not a lease ID; harmony lease list prints them, in hexadecimal.");
        return 0;
    }
}
