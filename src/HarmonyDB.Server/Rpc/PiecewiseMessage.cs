using Google.Protobuf;

namespace HarmonyDB.Server.Rpc;

/// <summary>A message with one field whose values are produced while it is sent.</summary>
/// <param name="head">The message without that field.</param>
/// <param name="fieldNumber">The field, of a message type; 0 if <paramref name="head"/> is the whole message.</param>
/// <param name="values">The field's values. Every enumeration must give the same.</param>
internal sealed class PiecewiseMessage(IMessage head, int fieldNumber = 0, IEnumerable<PiecewiseMessage>? values = null)
{
    private long _size = -1;

    public IMessage Head => head;

    public int FieldNumber => fieldNumber;

    public IEnumerable<PiecewiseMessage> Values => values ?? [];

    /// <summary>The size of the protobuf encoding, in bytes. The first call enumerates the values.</summary>
    public long CalculateSize(CancellationToken cancellationToken)
    {
        if (_size < 0)
        {
            long size = head.CalculateSize();
            foreach (var value in Values)
            {
                cancellationToken.ThrowIfCancellationRequested();
                var bytes = value.CalculateSize(cancellationToken);
                size += CodedOutputStream.ComputeTagSize(fieldNumber) + CodedOutputStream.ComputeInt64Size(bytes)
                    + bytes;
            }

            _size = size;
        }

        return _size;
    }
}
