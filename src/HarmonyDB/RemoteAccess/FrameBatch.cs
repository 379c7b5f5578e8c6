using Google.Protobuf;

namespace HarmonyDB.RemoteAccess;

/// <summary>How the frames of a channel are sized and packed into messages.</summary>
internal static class FrameBatch
{
    /// <summary>The most bytes in one piece of a response, so that no message delays others for long.</summary>
    public const int MaxPieceBytes = 64 << 10;

    /// <summary>How many pieces of one call may be in flight or unread.</summary>
    public const int Window = 8;

    /// <summary>The most calls on one channel. Most of them are watches and live queries.</summary>
    public const int MaxCalls = 100_000;

    /// <summary>Takes the frames for one message: about a piece's worth, or one larger frame.</summary>
    public static IEnumerable<TFrame> Take<TFrame>(Queue<TFrame> frames)
        where TFrame : IMessage
    {
        for (int bytes = 0; frames.TryPeek(out TFrame? next);)
        {
            bool isFirst = bytes == 0;
            bytes += next.CalculateSize() + sizeof(int);
            if (!isFirst && bytes > MaxPieceBytes)
            {
                break;
            }

            yield return frames.Dequeue();
        }
    }
}
