using System.Globalization;
using System.Text;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Txn;

/// <summary>
/// The words of an operation after its name: options, at any position, and the rest in order. Each option is consumed
/// once; unconsumed ones are rejected.
/// </summary>
internal sealed class TxnOptions
{
    private readonly string _line;
    private readonly List<string> _options = [];

    public TxnOptions(string line, IReadOnlyList<TxnWord> words)
    {
        _line = line;
        for (var i = 0; i < words.Count; i++)
        {
            var word = words[i].Text;
            if (!words[i].IsOption)
            {
                Words.Add(word);
            }
            else if (word == "--")
            {
                Words.AddRange(words.Skip(i + 1).Select(rest => rest.Text));
                break;
            }
            else if (word is "--limit" or "--rev" or "--lease" && i + 1 < words.Count)
            {
                _options.Add($"{word}={words[++i].Text}");
            }
            else
            {
                _options.Add(word);
            }
        }
    }

    /// <summary>The words that are no options.</summary>
    public List<string> Words { get; } = [];

    /// <summary>The value of an option that has one; null if it is absent.</summary>
    public string? Take(string name)
    {
        var option = _options.Find(given => given.StartsWith(name + "=", StringComparison.Ordinal));
        return option is not null && _options.Remove(option) ? option[(name.Length + 1)..] : null;
    }

    /// <summary>The value of an option that is a number; 0 if it is absent.</summary>
    public long TakeNumber(string name) => Take(name) is not { } text ? 0
        : long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number
        : throw TxnWords.Problem(_line, $"{name} takes a number");

    /// <summary>Whether an option without a value is present.</summary>
    public bool TakeFlag(string name) => _options.Remove(name);

    /// <summary>The key, which is the first word.</summary>
    public byte[] Key() => Words is [{ Length: > 0 } key, ..]
        ? Encoding.UTF8.GetBytes(key)
        : throw TxnWords.Problem(_line, "a non-empty key is expected");

    /// <summary>
    /// A key without an end, those from the first word to the second one, or those with a prefix, which are all if it
    /// is empty.
    /// </summary>
    public (ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> End) Range()
    {
        var isPrefix = TakeFlag("--prefix");
        return Words switch
        {
            [""] when isPrefix => (RangeEnd.FirstKey, RangeEnd.ToLastKey),
            [_] => (Key(), isPrefix ? RangeEnd.OfPrefix(Key()) : default),
            [_, var end] when !isPrefix => (Key(), Encoding.UTF8.GetBytes(end)),
            _ => throw TxnWords.Problem(_line, "a key, and either the end of a range or --prefix, is expected"),
        };
    }

    /// <summary>Rejects the options that were not consumed.</summary>
    public void ThrowIfAnyIsLeft()
    {
        if (_options.Count > 0)
        {
            throw TxnWords.Problem(_line, $"option '{_options[0]}' has no meaning here");
        }
    }
}
