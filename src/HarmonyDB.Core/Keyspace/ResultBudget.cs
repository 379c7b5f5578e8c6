using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Bounds the memory of a command's result during apply. Beyond the bound the command still executes, and its result
/// reports only that it did.
/// </summary>
internal sealed class ResultBudget
{
    // A key's record, with the objects that it is made of. Reads count it themselves.
    private const int KeyOverheadBytes = 200;

    private long _bytesMaximum;
    private long _bytes;
    private bool _isLeftOut;

    /// <summary>The result's size in bytes; 0 if it is omitted.</summary>
    public long Bytes => _isLeftOut ? 0 : _bytes;

    /// <summary>A result without the values that the command replaced or read.</summary>
    public static CommandResult LeaveOut(CommandResult response) =>
        new() { Revision = response.Revision, Deleted = response.Deleted, PreviousLeftOut = true };

    /// <summary>The next command begins.</summary>
    /// <param name="bytesMaximum">The result's maximum size. With 0 it holds no replaced or read values.</param>
    public void Begin(long bytesMaximum)
    {
        _bytesMaximum = bytesMaximum;
        _bytes = 0;
        _isLeftOut = false;
    }

    /// <summary>Whether one more key or operation fits. If not, the whole result is omitted.</summary>
    /// <param name="dataBytes">What is copied for it.</param>
    public bool TryTake(int dataBytes)
    {
        _bytes += dataBytes + KeyOverheadBytes;
        _isLeftOut |= _bytes > _bytesMaximum;
        return !_isLeftOut;
    }

    /// <summary>Reads keys for the result, if they fit.</summary>
    /// <param name="read">Reads them, and charges their size to its share before it copies them.</param>
    /// <returns>Null if they do not fit; the whole result is then omitted.</returns>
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

    /// <summary>The result, reduced if it exceeded the budget.</summary>
    /// <param name="response">The command's full result.</param>
    public CommandResult Fit(CommandResult response) => _isLeftOut ? LeaveOut(response) : response;
}
