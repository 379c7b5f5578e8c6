using System.Buffers;

namespace HarmonyDB.Server.Json;

/// <summary>
/// Finds the end of an object whose text arrives in pieces. It examines each byte once, so the number of pieces does
/// not affect the cost.
/// </summary>
internal struct JsonObjectEnd
{
    private long _lookedAt;
    private int _depth;
    private bool _isInText;

    /// <summary>Whether an object has begun and not ended.</summary>
    public readonly bool IsInside => _depth > 0;

    /// <summary>Continues the search.</summary>
    /// <param name="arrived">All data since the end of the last object.</param>
    /// <param name="end">Where the object ends. Text that cannot be an object ends with the data so far.</param>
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
                // The escaped character has not arrived yet.
                _lookedAt = arrived.Length - 1;
                return false;
            }
        }

        _lookedAt = arrived.Length;
        return false;
    }
}
