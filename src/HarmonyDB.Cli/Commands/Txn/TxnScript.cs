using System.Globalization;
using System.Text;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Txn;

/// <summary>
/// A transaction as etcdctl reads it: comparisons, an empty line, the success operations, an empty line, and the
/// failure operations.
/// </summary>
internal static class TxnScript
{
    // A node accepts 128 by default. This limit only reports runaway input instead of reading it forever.
    private const int LinesMax = 10_000;

    /// <summary>Reads a transaction.</summary>
    /// <param name="input">The lines; read to the end of the third part.</param>
    /// <param name="begin">Called when a part begins.</param>
    /// <exception cref="CommandException">
    /// A line is invalid, or the input ends before the empty line after the third part.
    /// </exception>
    public static TxnRequest Read(TxnInput input, Action<string> begin)
    {
        begin("compares:");
        var compares = Part(input).ConvertAll(Compare);
        begin("success requests (get, put, del):");
        var success = Part(input).ConvertAll(Operation);
        begin("failure requests (get, put, del):");
        var failure = Part(input).ConvertAll(Operation);
        input.ExpectEnd();
        return new TxnRequest { Compares = compares, Success = success, Failure = failure };
    }

    private static List<string> Part(TxnInput input)
    {
        var lines = new List<string>();
        while (input.ReadLine() is { Length: > 0 } line)
        {
            lines.Add(
                lines.Count < LinesMax ? line : throw TxnWords.Problem(line, $"a part has more than {LinesMax} lines"));
        }

        return lines;
    }

    private static TxnCompare Compare(string line)
    {
        var open = line.IndexOf('(', StringComparison.Ordinal);
        if (open <= 0)
        {
            throw TxnWords.Problem(line, "a comparison such as mod(\"key\") = \"5\" is expected");
        }

        var target = line[..open].Trim();
        var at = SkipBlanks(line, open + 1);
        var key = Encoding.UTF8.GetBytes(TxnWords.Quoted(line, ref at));
        if (key.Length == 0)
        {
            throw TxnWords.Problem(line, "the key is empty");
        }

        at = SkipBlanks(line, at);
        if (at >= line.Length || line[at] != ')')
        {
            throw TxnWords.Problem(line, "a closing parenthesis is expected after the key");
        }

        at = SkipBlanks(line, at + 1);
        var result = Result(line, ref at);
        at = SkipBlanks(line, at);
        var isBare = target is not ("val" or "value") && at < line.Length && line[at] != '"';
        var text = isBare ? TxnWords.Bare(line, ref at) : TxnWords.Quoted(line, ref at);
        if (SkipBlanks(line, at) < line.Length)
        {
            throw TxnWords.Problem(line, "something follows the comparison");
        }

        return target switch
        {
            "val" or "value" => TxnCompare.Value(key, result, Encoding.UTF8.GetBytes(text)),
            "ver" or "version" => TxnCompare.Version(key, result, Number(line, text)),
            "c" or "create" => TxnCompare.CreateRevision(key, result, Number(line, text)),
            "m" or "mod" => TxnCompare.ModRevision(key, result, Number(line, text)),
            "lease" => TxnCompare.Lease(key, result, Lease(line, text)),
            _ => throw TxnWords.Problem(line, $"'{target}' is none of value, version, create, mod and lease"),
        };
    }

    private static int SkipBlanks(string line, int at)
    {
        while (at < line.Length && char.IsWhiteSpace(line[at]))
        {
            at++;
        }

        return at;
    }

    private static TxnCompareResult Result(string line, ref int at)
    {
        if (line.AsSpan(at).StartsWith("!=", StringComparison.Ordinal))
        {
            at += 2;
            return TxnCompareResult.NotEqual;
        }

        return (at < line.Length ? line[at++] : '\0') switch
        {
            '=' => TxnCompareResult.Equal,
            '<' => TxnCompareResult.Less,
            '>' => TxnCompareResult.Greater,
            _ => throw TxnWords.Problem(line, "=, !=, < or > is expected after the key"),
        };
    }

    private static TxnOperation Operation(string line)
    {
        var words = TxnWords.Split(line);
        var options = new TxnOptions(line, words[1..]);
        TxnOperation operation = words[0].Text switch
        {
            "put" => Put(line, options),
            "get" => Get(options),
            "del" => Delete(options),
            _ => throw TxnWords.Problem(line, $"'{words[0].Text}' is none of get, put and del"),
        };
        options.ThrowIfAnyIsLeft();
        return operation;
    }

    private static PutRequest Put(string line, TxnOptions options)
    {
        var lease = options.Take("--lease");
        return options.Words.Count == 2
            ? new PutRequest(options.Key(), Encoding.UTF8.GetBytes(options.Words[1]))
            {
                Lease = lease is null ? 0 : Lease(line, lease),
            }
            : throw TxnWords.Problem(line, "put takes a key and a value; quote them if they have spaces");
    }

    private static DeleteRangeRequest Delete(TxnOptions options)
    {
        var (key, end) = options.Range();
        return new DeleteRangeRequest(key, end);
    }

    private static RangeRequest Get(TxnOptions options)
    {
        var limit = options.TakeNumber("--limit");
        var revision = options.TakeNumber("--rev");
        var keysOnly = options.TakeFlag("--keys-only");
        var countOnly = options.TakeFlag("--count-only");
        var (key, end) = options.Range();
        return new RangeRequest(key, end)
        {
            Limit = limit,
            Revision = revision,
            KeysOnly = keysOnly,
            CountOnly = countOnly,
        };
    }

    private static long Number(string line, string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw TxnWords.Problem(line, $"'{text}' is not a number");

    private static long Lease(string line, string text) =>
        long.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var id)
            ? id
            : throw TxnWords.Problem(line, $"'{text}' is not a hexadecimal lease ID");
}
