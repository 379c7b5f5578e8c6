using System.Text.Json;

namespace HarmonyDB.Cli.Import.Json;

/// <summary>How JSON input is arranged.</summary>
/// <param name="IsLines">Whether each line is one record. Otherwise records may span lines, or be in an array.</param>
/// <param name="IsEtcdResponse">Whether it is the output of <c>etcdctl get -w json</c>.</param>
internal sealed record JsonLayout(bool IsLines, bool IsEtcdResponse)
{
    /// <summary>The white space of JSON.</summary>
    public static ReadOnlySpan<byte> Space => " \t\r\n"u8;

    /// <summary>Looks at the beginning of an input. Returns null if it is not JSON.</summary>
    public static JsonLayout? Detect(ReadOnlySpan<byte> sample)
    {
        sample = sample.Trim(Space);
        if (sample is [(byte)'[', .. var elements] && (elements.TrimStart(Space) is [(byte)']'] || IsObject(elements)))
        {
            return new JsonLayout(IsLines: false, IsEtcdResponse: false);
        }

        if (!IsObject(sample))
        {
            return null;
        }

        var names = new HashSet<string>();
        int end = ReadPropertyNames(sample, names);
        if (end > 0 && sample[end..].TrimStart(" \t"u8) is [(byte)';', ..])
        {
            // A table whose first field is JSON.
            return null;
        }

        bool isResponse = !names.Contains("key") && (names.Contains("kvs") || names.SetEquals(["header"])
            || names.IsSupersetOf(["header", "count"]));
        bool spansLines = sample[..(end > 0 ? end : sample.IndexOf((byte)'"') + 1)].Contains((byte)'\n');
        return new JsonLayout(!isResponse && !spansLines, isResponse);
    }

    /// <summary>Whether the input is one or more JSON arrays, as far as the sample shows.</summary>
    public static bool IsArrays(ReadOnlySpan<byte> sample)
    {
        var options = new JsonReaderOptions { AllowMultipleValues = true, AllowTrailingCommas = true };
        var reader = new Utf8JsonReader(sample, isFinalBlock: false, new JsonReaderState(options));
        try
        {
            bool hasElement = false;
            while (reader.Read())
            {
                if (reader is { CurrentDepth: 0, TokenType: not (JsonTokenType.StartArray or JsonTokenType.EndArray) })
                {
                    return false;
                }

                hasElement |= reader.CurrentDepth > 0;
            }

            return hasElement;
        }
        catch (JsonException)
        {
            return false;
        }
    }

    /// <summary>Whether JSON follows lines that begin with <c>//</c>, <c>#</c> or a Markdown code fence.</summary>
    public static bool FollowsComment(ReadOnlySpan<byte> sample)
    {
        ReadOnlySpan<byte> rest = sample;
        while (rest is [(byte)'/' or (byte)'#' or (byte)'`', ..] && rest.IndexOf((byte)'\n') is > 0 and int end)
        {
            rest = rest[end..].TrimStart(Space);
        }

        return rest.Length < sample.Length && Detect(rest) is not null;
    }

    private static bool IsObject(ReadOnlySpan<byte> text) =>
        text.TrimStart(Space) is [(byte)'{', .. var rest] && rest.TrimStart(Space) is [(byte)'"' or (byte)'\'', ..];

    /// <summary>Returns the length of the first object, or 0 if it is invalid or not complete.</summary>
    private static int ReadPropertyNames(ReadOnlySpan<byte> sample, HashSet<string> names)
    {
        var reader = new Utf8JsonReader(sample, isFinalBlock: false, default);
        try
        {
            while (reader.Read())
            {
                if (reader is { TokenType: JsonTokenType.EndObject, CurrentDepth: 0 })
                {
                    return (int)reader.BytesConsumed;
                }

                if (reader is { TokenType: JsonTokenType.PropertyName, CurrentDepth: 1 })
                {
                    names.Add(reader.GetString()!);
                }
            }
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            // The record reader reports it, with the line.
        }

        return 0;
    }
}
