using System.Text;

namespace HarmonyDB.Server.Connections;

/// <summary>Reads any bytes as no text.</summary>
/// <remarks>
/// For the <c>:authority</c> of a call, for which nobody here asks: Kestrel resets a call with one that is no host and
/// port, and Go's etcd clients before 3.5.1 send such.
/// </remarks>
internal sealed class UnreadText : Encoding
{
    private static readonly UnreadText Instance = new();

    /// <summary>What Kestrel is to read a request's header with; null for its own way.</summary>
    public static Encoding? ForHeader(string name) => name == ":authority" ? Instance : null;

    public override int GetByteCount(char[] chars, int index, int count) => 0;

    public override int GetBytes(char[] chars, int charIndex, int charCount, byte[] bytes, int byteIndex) => 0;

    public override int GetCharCount(byte[] bytes, int index, int count) => 0;

    public override int GetChars(byte[] bytes, int byteIndex, int byteCount, char[] chars, int charIndex) => 0;

    public override int GetMaxByteCount(int charCount) => 0;

    public override int GetMaxCharCount(int byteCount) => 0;
}
