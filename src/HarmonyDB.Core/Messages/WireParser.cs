using Google.Protobuf;

namespace HarmonyDB.Messages;

/// <summary>Decodes untrusted bytes. Any decoding failure becomes this project's own exception.</summary>
internal static class WireParser
{
    // Protobuf's default nesting limit is 100 levels. A transaction takes two.
    private const int StoredLevelsMaximum = 300;

    /// <summary>Decodes a message.</summary>
    /// <exception cref="MalformedMessageException">The bytes are not such a message.</exception>
    public static TMessage Parse<TMessage>(MessageParser<TMessage> parser, ReadOnlySpan<byte> bytes)
        where TMessage : IMessage<TMessage>
    {
        try
        {
            return parser.ParseFrom(bytes);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Not only InvalidProtocolBufferException: a length close to 2 GiB overflows in the decoder, which then
            // reads beyond its buffer and throws IndexOutOfRangeException (protobuf issue 26856). It is a pure function
            // of the bytes, so what it throws is about them.
            throw Malformed<TMessage>(bytes.Length, e);
        }
    }

    /// <summary>
    /// Decodes a message from the log or the store. Every member must be able to read it, even if it is nested deeper
    /// than a network message may be.
    /// </summary>
    /// <inheritdoc cref="Parse" path="/exception"/>
    public static TMessage ParseStored<TMessage>(MessageParser<TMessage> parser, ReadOnlySpan<byte> bytes)
        where TMessage : IMessage<TMessage>
    {
        try
        {
            return Parse(parser, bytes);
        }
        catch (MalformedMessageException)
        {
            // The nesting limit may be the only cause.
            using var copy = new MemoryStream(bytes.ToArray(), writable: false);
            using var input = CodedInputStream.CreateWithLimits(copy, bytes.Length + 1, StoredLevelsMaximum);
            try
            {
                return parser.ParseFrom(input);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                throw Malformed<TMessage>(bytes.Length, e);
            }
        }
    }

    private static MalformedMessageException Malformed<TMessage>(int bytes, Exception cause) =>
        new($"{bytes} bytes are not a {typeof(TMessage).Name}: {cause.Message}", cause);
}
