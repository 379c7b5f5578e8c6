namespace HarmonyDB.Configuration.Hocon;

/// <summary>The limits of one document, and how much of its size it has used. They bound time and memory.</summary>
internal sealed class HoconLimits
{
    /// <summary>Levels of objects, lists and includes; also the length of a chain of substitutions.</summary>
    public const int MaxDepth = 200;

    /// <summary>Bytes of a file and all that it includes.</summary>
    public const int MaxFileBytes = 1 << 20;

    /// <summary>Include statements, counted each time they are read.</summary>
    public const int MaxIncludes = 100;

    /// <summary>Keys and values, counted each time they are parsed, copied or expanded.</summary>
    public const int MaxValues = 200_000;

    /// <summary>Characters of keys and values, counted each time they are joined or expanded.</summary>
    public const int MaxCharacters = 4 << 20;

    private long _values;
    private long _characters;

    public static void CheckDepth(int depth, HoconPosition position)
    {
        if (depth > MaxDepth)
        {
            throw position.Error($"Values nest deeper than {MaxDepth} levels");
        }
    }

    /// <summary>Counts work before it is done.</summary>
    public void Charge(int values, long characters, HoconPosition position)
    {
        _values += values;
        _characters += characters;
        if (_values > MaxValues || _characters > MaxCharacters)
        {
            string limit = _values > MaxValues ? $"{MaxValues} keys and values" : $"{MaxCharacters} characters";
            throw position.Error($"The configuration is too large after substitution: more than {limit}");
        }
    }
}
