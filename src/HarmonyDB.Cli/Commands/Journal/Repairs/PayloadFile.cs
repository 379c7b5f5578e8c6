using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Input;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary>Reads the file with an event's new payload.</summary>
internal static class PayloadFile
{
    private const int MaxBytes = 128 << 20;
    private const int MaxJsonDepth = 1024;
    private const string RawRemedy = "correct the file, or --raw to store its bytes as they are";

    /// <summary>Whether a payload is a JSON object or array.</summary>
    public static bool IsJson(ReadOnlySpan<byte> payload) =>
        payload.TrimStart(" \t\r\n"u8) is [(byte)'{' or (byte)'[', ..] && JsonProblem(payload) is null;

    /// <summary>Reads it. JSON is converted from the encoding that an editor has saved it in, and checked.</summary>
    /// <exception cref="CommandException">It cannot be read, is too large, or is not JSON.</exception>
    public static byte[] Read(CommandHost host, string file, bool isJson, CancellationToken token)
    {
        using var input = new InputBuffer(file == "-" ? host.OpenInput() : TextInput.OpenFile(file), token);
        byte[] bytes;
        try
        {
            bytes = ReadAll(isJson ? TextInput.Decode(input, null, token) : input, file);
        }
        catch (Exception e) when (e is InvalidDataException or DecoderFallbackException)
        {
            throw new CommandException(ExitCode.Usage, $"{file} is corrupt or truncated", RawRemedy, e);
        }

        return isJson && JsonProblem(bytes) is { } problem
            ? throw new CommandException(
                ExitCode.Usage, $"the event's payload is JSON, but {file} {problem}", RawRemedy)
            : bytes;
    }

    /// <summary>Rejects JSON that has lost the type which Akka.NET's serializer needs at its start.</summary>
    public static void ThrowIfTypeIsLost(ReadOnlySpan<byte> old, ReadOnlySpan<byte> json, string file)
    {
        if (BeginsWithType(old) && !BeginsWithType(json))
        {
            throw new CommandException(
                ExitCode.Usage, $"{file} must begin with \"$type\", as the event's payload does", RawRemedy);
        }
    }

    // The serializer puts "$id" before it.
    private static bool BeginsWithType(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = MaxJsonDepth });
        reader.Read();
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName && reader.ValueTextEquals("$id"u8))
        {
            reader.Skip();
        }

        return reader.TokenType == JsonTokenType.PropertyName && reader.ValueTextEquals("$type"u8);
    }

    private static byte[] ReadAll(Stream input, string file)
    {
        using var bytes = new MemoryStream();
        byte[] buffer = new byte[64 << 10];
        while (input.Read(buffer) is > 0 and var length)
        {
            if (bytes.Length + length > MaxBytes)
            {
                throw new CommandException(ExitCode.Usage, $"{file} has more than 128 MiB, the limit of an event");
            }

            bytes.Write(buffer, 0, length);
        }

        return bytes.ToArray();
    }

    private static string? JsonProblem(ReadOnlySpan<byte> text)
    {
        if (!Utf8.IsValid(text))
        {
            return "is not in UTF-8 or UTF-16";
        }

        try
        {
            var reader = new Utf8JsonReader(text, new JsonReaderOptions { MaxDepth = MaxJsonDepth });
            while (reader.Read())
            {
                reader.Skip();
            }

            return null;
        }
        catch (JsonException e)
        {
            return $"is not valid JSON at line {e.LineNumber + 1}";
        }
    }
}
