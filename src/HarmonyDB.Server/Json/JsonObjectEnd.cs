using System.Buffers;

namespace HarmonyDB.Server.Json;

/// <summary>
/// Finds where an object ends whose text comes piece by piece. It looks at each byte once, so that a long one costs no
/// more for coming in many pieces.
/// </summary>
internal struct JsonObjectEnd
{
    private long _lookedAt;
    private int _depth;
    private bool _isInText;

    /// <summary>Whether an object has begun and not ended.</summary>
    public readonly bool IsInside => _depth > 0;

    /// <summary>Looks on.</summary>
    /// <param name="arrived">All that has come since the last object ended.</param>
    /// <param name="end">Where the object ends. What cannot become one ends with what has arrived.</param>
    public bool TryFind(ReadOnlySequence<byte> arrived, out SequencePosition end)
    {
        end = arrived.End;
        var reader = new SequenceReader<byte>(arrived);
        reader.Advance(_lookedAt);
        if (!IsInside)
        {
            reader.AdvancePastAny(" \t\r\n"u8);
            if (reader.TryPeek(out var first) && first != '{')
            {
                return true;
            }
        }

        while (reader.TryAdvanceToAny(_isInText ? "\"\\"u8 : "\"{}"u8, advancePastDelimiter: false))
        {
            reader.TryRead(out var found);
            if (found == '"')
            {
                _isInText = !_isInText;
            }
            else if (found != '\\')
            {
                _depth += found == '{' ? 1 : -1;
                if (_depth == 0)
                {
                    _lookedAt = 0;
                    end = reader.Position;
                    return true;
                }
            }
            else if (!reader.TryRead(out _))
            {
                // What it stands before is still to come.
                _lookedAt = arrived.Length - 1;
                return false;
            }
        }

        _lookedAt = arrived.Length;
        return false;
    }
}
