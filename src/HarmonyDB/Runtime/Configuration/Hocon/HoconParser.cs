using System.Runtime.CompilerServices;
using Field = System.Collections.Generic.KeyValuePair<string, HarmonyDB.Configuration.Hocon.HoconNode>;

namespace HarmonyDB.Configuration.Hocon;

/// <summary>Parses one source by recursive descent. Substitutions and repeated keys are left to the resolver.</summary>
/// <param name="document">The document that the source belongs to.</param>
/// <param name="source">The text.</param>
/// <param name="origin">The object that the source's fields go into.</param>
/// <param name="depth">How deep that object is nested.</param>
internal sealed class HoconParser(HoconDocument document, HoconSource source, HoconLocation origin, int depth)
{
    private const string OtherQuotes = "'‘’“”„";

    private readonly HoconScanner _scanner = new(source);

    public HoconMap ParseDocument()
    {
        _scanner.SkipBlankLines();
        HoconMap map = ParseObject(origin, depth, isBraced: _scanner.At("{"));
        _scanner.SkipBlankLines();
        return _scanner.AtEnd ? map : throw _scanner.Unexpected("the end of the text");
    }

    private HoconMap ParseObject(HoconLocation location, int level, bool isBraced)
    {
        HoconPosition start = _scanner.Position;
        HoconLimits.CheckDepth(level, start);
        var fields = new List<Field>();
        _scanner.Take("{");
        ParseElements(isBraced ? "}" : null, () =>
        {
            if (_scanner.TakeInclude())
            {
                fields.AddRange(ParseInclude(location, level));
            }
            else
            {
                fields.Add(ParseField(location, level));
            }
        });
        return HoconMap.Of(fields, start);
    }

    private HoconList ParseList(int level)
    {
        HoconPosition start = _scanner.Position;
        var items = new List<HoconNode>();
        _scanner.Take("[");
        ParseElements("]", () => items.Add(ParseItem(level + 1)));
        return new HoconList(items, start);
    }

    private HoconNode ParseItem(int level)
    {
        var item = new StrongBox<HoconNode>();
        return item.Value = ParseValue(new HoconLocation(item, []), level);
    }

    // Elements are separated by a comma or a line break, and end at the closing token or, without one, with the text.
    private void ParseElements(string? closing, Action parseElement)
    {
        _scanner.SkipBlankLines();
        while (closing is null ? !_scanner.AtEnd : !_scanner.Take(closing))
        {
            if (_scanner.AtEnd)
            {
                throw _scanner.Unexpected($"'{closing}'");
            }

            parseElement();
            _scanner.ReadSpaces();
            if (!_scanner.AtLineEnd && !_scanner.At(",") && !(closing is not null && _scanner.At(closing)))
            {
                throw _scanner.Unexpected("',' or the end of the line");
            }

            _scanner.SkipBlankLines();
            _scanner.Take(",");
            _scanner.SkipBlankLines();
        }
    }

    private Field ParseField(HoconLocation parent, int level)
    {
        HoconPosition start = _scanner.Position;
        List<string> path = _scanner.ReadPath();
        document.Limits.Charge(path.Count, 0, start);
        HoconLocation location = parent.Below(path);
        level += path.Count;

        _scanner.SkipBlankLines();
        bool appends = _scanner.Take("+=");
        if (!appends && !_scanner.Take("=") && !_scanner.Take(":") && !_scanner.At("{"))
        {
            throw _scanner.AtEnd || _scanner.Current is > ' ' and <= '~'
                ? start.Error($"'=', ':' or '{{' is missing after the key '{string.Join('.', path)}'")
                : _scanner.Unexpected("'='");
        }

        _scanner.SkipBlankLines();
        HoconNode value = !appends ? ParseValue(location, level) : new HoconConcatenation(
        [
            new HoconReference(string.Join('.', location.Path), start) { Targets = [location], IsOptional = true },
            new HoconList([ParseItem(level + 1)], start),
        ]);
        for (int i = path.Count - 1; i > 0; i--)
        {
            value = new HoconMap(new() { [path[i]] = value }, start);
        }

        return new Field(path[0], value);
    }

    private HoconNode ParseValue(HoconLocation location, int level)
    {
        HoconLimits.CheckDepth(level, _scanner.Position);
        if (OtherQuotes.Contains(_scanner.Current, StringComparison.Ordinal))
        {
            throw _scanner.Position.Error($"HOCON has only double quotes: write \" in place of {_scanner.Current}");
        }

        var parts = new List<HoconNode>();
        string gap = "";
        while (!_scanner.AtLineEnd && _scanner.Current is not (',' or '}' or ']'))
        {
            HoconPosition start = _scanner.Position;
            document.Limits.Charge(1, 0, start);
            if (gap.Length > 0)
            {
                parts.Add(new HoconText(gap, start) { IsGap = true });
            }

            parts.Add(_scanner.Current switch
            {
                '{' => ParseObject(location, level, isBraced: true),
                '[' => ParseList(level),
                '"' => new HoconText(_scanner.ReadQuoted(), start),
                '$' when _scanner.Take("${") => ParseReference(start),
                _ => new HoconText(_scanner.ReadUnquoted(), start),
            });
            gap = _scanner.ReadSpaces();
        }

        return parts.Count switch
        {
            0 => throw _scanner.Unexpected("a value"),
            1 => parts[0],
            _ => new HoconConcatenation(parts),
        };
    }

    private HoconReference ParseReference(HoconPosition start)
    {
        bool isOptional = _scanner.Take("?");
        _scanner.ReadSpaces();
        List<string> path = _scanner.ReadPath();
        if (!_scanner.Take("}"))
        {
            throw _scanner.Unexpected("the substitution's '}'");
        }

        string name = string.Join('.', path);
        document.SubstitutedPaths.Add(name);
        HoconLocation absolute = document.Root.Below(path);
        return new HoconReference(name, start)
        {
            Targets = origin == document.Root ? [absolute] : [origin.Below(path), absolute],
            IsOptional = isOptional,
        };
    }

    private IEnumerable<Field> ParseInclude(HoconLocation location, int level)
    {
        HoconPosition start = _scanner.Position;
        bool isRequired = TakeCall("required");
        bool isFile = TakeCall("file");
        if (_scanner.Current != '"')
        {
            throw start.Error("include needs a file name in double quotes; url() and classpath() are not supported");
        }

        string name = _scanner.ReadQuoted();
        for (int open = (isRequired ? 1 : 0) + (isFile ? 1 : 0); open > 0; open--)
        {
            _scanner.SkipBlankLines();
            if (!_scanner.Take(")"))
            {
                throw _scanner.Unexpected("')'");
            }
        }

        if (name.Length == 0 || name.Contains("://", StringComparison.Ordinal) || name.Any(char.IsControl))
        {
            throw start.Error($"include \"{name}\" does not name a file");
        }

        HoconFiles files = document.Files ?? throw start.Error("Only a file can include other files");
        return files.Include(name, start)
            .SelectMany(included => new HoconParser(document, included, location, level + 1).ParseDocument().Fields);
    }

    private bool TakeCall(string function)
    {
        if (!_scanner.Take(function))
        {
            return false;
        }

        _scanner.ReadSpaces();
        if (!_scanner.Take("("))
        {
            throw _scanner.Unexpected("'('");
        }

        _scanner.SkipBlankLines();
        return true;
    }
}
