using System.Globalization;
using System.Text;

namespace HarmonyDB.Configuration.Hocon;

/// <summary>A cursor over HOCON text that reads whitespace, comments, strings and paths.</summary>
internal sealed class HoconScanner(HoconSource source)
{
    private const string Reserved = "$\"{}[]:=,#`^?!@*&\\";

    // What a decoder substitutes for bytes that are not in its encoding.
    private const char Undecodable = '\uFFFD';

    private readonly string _text = source.Text;
    private int _at;

    public HoconPosition Position => new(source, _at);

    public bool AtEnd => _at >= _text.Length;

    /// <summary>The next character; NUL at the end.</summary>
    public char Current => AtEnd ? '\0' : _text[_at];

    public bool AtLineEnd => AtEnd || Current == '\n' || AtComment;

    private bool AtComment => Current == '#' || At("//");

    private bool AtUnquoted => !AtEnd && !IsWhitespace(Current) && !char.IsControl(Current) && Current != Undecodable
        && !Reserved.Contains(Current, StringComparison.Ordinal) && !At("//") && !At("+=");

    public bool At(string token) => _text.AsSpan(_at).StartsWith(token, StringComparison.Ordinal);

    /// <summary>Skips a token if it comes next.</summary>
    public bool Take(string token)
    {
        bool isThere = At(token);
        _at += isThere ? token.Length : 0;
        return isThere;
    }

    /// <summary>Skips the word <c>include</c> if it begins an include statement and not a key.</summary>
    public bool TakeInclude()
    {
        int start = _at;
        if (Take("include") && !AtUnquoted)
        {
            SkipBlankLines();
            if (Current == '"' || AtUnquoted)
            {
                return true;
            }
        }

        _at = start;
        return false;
    }

    /// <summary>Reads whitespace up to the end of the line.</summary>
    public string ReadSpaces()
    {
        int start = _at;
        while (Current != '\n' && IsWhitespace(Current))
        {
            _at++;
        }

        return _text[start.._at];
    }

    /// <summary>Skips whitespace, comments and line breaks.</summary>
    public void SkipBlankLines()
    {
        while (IsWhitespace(Current) || AtComment)
        {
            int next = AtComment ? _text.IndexOf('\n', _at) : _at + 1;
            _at = next < 0 ? _text.Length : next;
        }
    }

    /// <summary>Reads a key or the path of a substitution, and the spaces after it.</summary>
    public List<string> ReadPath()
    {
        var path = new List<string>();
        do
        {
            HoconLimits.CheckDepth(path.Count + 1, Position);
            var key = new StringBuilder();
            string spaces = ReadSpaces();
            bool isEmpty = true;
            while (Current == '"' || (AtUnquoted && Current != '.'))
            {
                key.Append(spaces).Append(Current == '"' ? ReadQuoted() : ReadUnquoted(inPath: true));
                spaces = ReadSpaces();
                isEmpty = false;
            }

            path.Add(isEmpty ? throw Unexpected("a key") : key.Append(Current == '.' ? spaces : "").ToString());
        }
        while (Take("."));
        return path;
    }

    public string ReadUnquoted(bool inPath = false)
    {
        int start = _at;
        while (AtUnquoted && !(inPath && Current == '.'))
        {
            _at++;
        }

        return _at > start ? _text[start.._at]
            : Reserved.Contains(Current, StringComparison.Ordinal)
                ? throw Position.Error($"A value with '{Current}' must be in double quotes")
                : throw Unexpected("a value");
    }

    public string ReadQuoted()
    {
        HoconPosition start = Position;
        string value = At("\"\"\"") ? ReadTripleQuoted() : ReadEscaped();
        int undecodable = _text.IndexOf(Undecodable, start.Offset, _at - start.Offset);
        if (undecodable >= 0)
        {
            _at = undecodable;
            throw Unexpected("text");
        }

        return value;
    }

    /// <summary>The error for whatever comes next.</summary>
    public HoconException Unexpected(string expected) => Position.Error(Current switch
    {
        _ when AtEnd => $"The text ends where {expected} was expected",
        _ when AtLineEnd => $"The line ends where {expected} was expected",
        Undecodable or '\0' => "The text is not UTF-8; save the file as UTF-8",
        > ' ' and <= '~' => $"'{Current}' where {expected} was expected",
        _ => $"U+{(int)Current:X4} where {expected} was expected",
    });

    private static bool IsWhitespace(char c) => char.IsWhiteSpace(c) || c is '\uFEFF' or (>= '\u001C' and <= '\u001F');

    private string ReadEscaped()
    {
        var value = new StringBuilder();
        for (_at++; Current != '"'; _at++)
        {
            if (AtEnd || Current == '\n')
            {
                throw Unexpected("the closing '\"'");
            }

            value.Append(Current == '\\' ? ReadEscape() : Current);
        }

        _at++;
        return value.ToString();
    }

    private char ReadEscape()
    {
        _at++;
        if (Current == 'u' && _at + 4 < _text.Length
            && ushort.TryParse(
                _text.AsSpan(_at + 1, 4), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture,
                out ushort code))
        {
            _at += 4;
            return (char)code;
        }

        return Current switch
        {
            'n' => '\n',
            't' => '\t',
            'r' => '\r',
            'b' => '\b',
            'f' => '\f',
            '"' or '\\' or '/' => Current,
            _ => throw Position.Error($"Unknown escape '\\{Current}'; write a backslash as \\\\"),
        };
    }

    private string ReadTripleQuoted()
    {
        int start = _at + 3;
        int end = _text.IndexOf("\"\"\"", start, StringComparison.Ordinal);
        if (end < 0)
        {
            throw Position.Error("The closing '\"\"\"' is missing");
        }

        // Quotes beyond the third belong to the value.
        while (end + 3 < _text.Length && _text[end + 3] == '"')
        {
            end++;
        }

        _at = end + 3;
        return _text[start..end];
    }
}
