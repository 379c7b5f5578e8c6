using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Bounds what the answer to a command takes in memory while the command is applied. Past the bound the command is carried out as before, and its answer says only that it was.
/// </summary>
internal sealed class ResultBudget
{
    // A key's record, with the objects that it is made of. Reads count it themselves.
    private const int KeyOverheadBytes = 200;

    private long _bytesMaximum;
    private long _bytes;
    private bool _isLeftOut;

    /// <summary>What the answer takes, in bytes; 0 when it is left out.</summary>
    public long Bytes => _isLeftOut ? 0 : _bytes;

    /// <summary>An answer as it is when what the command replaced or read is left out.</summary>
    public static CommandResult LeaveOut(CommandResult answer) => new() { Revision = answer.Revision, Deleted = answer.Deleted, PreviousLeftOut = true };

    /// <summary>The next command begins.</summary>
    /// <param name="bytesMaximum">Most bytes of its answer; with 0 it has nothing that was replaced or read.</param>
    public void Begin(long bytesMaximum) => (_bytesMaximum, _bytes, _isLeftOut) = (bytesMaximum, 0, false);

    /// <summary>Whether there is room for one more key or operation; without it the whole answer is left out.</summary>
    /// <param name="dataBytes">What is copied for it.</param>
    public bool TryTake(int dataBytes)
    {
        _bytes += dataBytes + KeyOverheadBytes;
        _isLeftOut |= _bytes > _bytesMaximum;
        return !_isLeftOut;
    }

    /// <summary>Reads keys for the answer, if there is room for them.</summary>
    /// <param name="read">Reads them, and takes what they need of its share before it copies them.</param>
    /// <returns>Null without room: the whole answer is left out.</returns>
    public RangeResult? Read(Func<AnswerShare, RangeResult> read)
    {
        if (_isLeftOut || _bytes >= _bytesMaximum)
        {
            _isLeftOut = true;
            return null;
        }

        using var share = new AnswerBudget(_bytesMaximum - _bytes).Begin();
        try
        {
            var found = read(share);
            _bytes += share.Bytes;
            return found;
        }
        catch (TooManyRequestsException)
        {
            _isLeftOut = true;
            return null;
        }
    }

    /// <summary>The answer as it may be kept.</summary>
    /// <param name="answer">What applying the command gave.</param>
    public CommandResult Fit(CommandResult answer) => _isLeftOut ? LeaveOut(answer) : answer;
}
