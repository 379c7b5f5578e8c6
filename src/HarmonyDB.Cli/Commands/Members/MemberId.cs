using System.CommandLine;
using System.Globalization;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Members;

/// <summary>A member on the command line: its name, or its ID in hexadecimal as etcdctl writes it.</summary>
internal static class MemberId
{
    /// <summary>An ID as commands print it; <c>-</c> for none.</summary>
    public static string Text(ulong id) => id == 0 ? "-" : id.ToString("x", CultureInfo.InvariantCulture);

    /// <summary>A member's name, or its ID while it has none.</summary>
    public static string Name(ulong id, IEnumerable<Member> members) =>
        members.FirstOrDefault(member => member.Id == id) is { Name: [_, ..] name } ? ByteText.ForLine(name) : Text(id);

    /// <summary>Creates an argument that names a member.</summary>
    public static Argument<string> Argument(string description) => new("MEMBER")
    {
        Description = $"{description} Its name or hexadecimal ID.",
    };

    /// <summary>Returns the ID of a member. An ID wins over an equal name, because 0.1.0 knew only IDs.</summary>
    /// <exception cref="CommandException">No member has that name, and it is not an ID.</exception>
    public static ulong Resolve(string text, IReadOnlyList<Member> members, Terminal terminal)
    {
        bool isId = ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id);
        ulong[] named = [.. members.Where(member => text.Length > 0 && member.Name == text)
            .Select(member => member.Id)];
        if (isId && id != 0 && (named is [] || members.Any(member => member.Id == id)))
        {
            foreach (ulong other in named.Where(other => other != id))
            {
                terminal.WriteRemark(
                    $"warning: {text} is read as an ID; the member with that name has ID {Text(other)}");
            }

            return id;
        }

        return named switch
        {
            [ulong only] => only,
            [] => throw new CommandException(
                ExitCode.NotFound,
                $"there is no member {ByteText.ForLine(text)}",
                $"one of {string.Join(", ", members.Select(member => Name(member.Id, members)))}"),
            _ => throw new CommandException(
                ExitCode.Usage,
                $"several members have the name {ByteText.ForLine(text)}",
                $"one of the IDs {string.Join(", ", named.Select(Text))}"),
        };
    }
}
