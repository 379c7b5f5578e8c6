namespace HarmonyDB.Collections;

/// <summary>Converts the values of a collection to bytes and back. Must be thread-safe.</summary>
/// <typeparam name="T">The type of the values.</typeparam>
public interface IValueCodec<T>
{
    /// <summary>
    /// The name of the format. It is stored with the collection, and a program with another name is rejected. Tools
    /// decode <c>json</c> and <c>utf8</c>, and show other formats as Base64.
    /// </summary>
    string Name { get; }

    /// <summary>Encodes a value into a new array, which the collection keeps.</summary>
    byte[] Encode(T value);

    /// <summary>Decodes a value. Any exception becomes a <see cref="CollectionDecodeException"/>.</summary>
    T Decode(ReadOnlySpan<byte> bytes);
}
