using System.CommandLine;
using System.Globalization;

namespace HarmonyDB.Cli.Commands.Members;

/// <summary>A member's id on the command line: hexadecimal digits, as etcd's tools write it.</summary>
internal static class MemberId
{
    /// <summary>As commands print it; <c>-</c> for none.</summary>
    public static string Text(ulong id) => id == 0 ? "-" : id.ToString("x", CultureInfo.InvariantCulture);

    /// <summary>An argument that is one.</summary>
    public static Argument<ulong> Argument(string name, string description) => new(name)
    {
        Description = description,
        CustomParser = result =>
        {
            string text = result.Tokens[0].Value;
            if (ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id) && id != 0)
            {
                return id;
            }

            result.AddError($"'{text}' is not a member's id; harmony member list prints them, in hexadecimal.");
            return 0;
        },
    };
}
