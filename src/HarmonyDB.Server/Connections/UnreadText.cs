using System.Text;

namespace HarmonyDB.Server.Connections;

/// <summary>An encoding that decodes any bytes as empty text.</summary>
/// <remarks>
/// For a call's <c>:authority</c>, which this server never reads. Kestrel resets a call whose authority is not a host
/// and port, and Go's etcd clients before 3.5.1 send such values.
/// </remarks>
internal sealed class UnreadText : Encoding
{
    private static readonly UnreadText Instance = new();

    /// <summary>The encoding for a request header; null for Kestrel's default.</summary>
    public static Encoding? ForHeader(string name) => name == ":authority" ? Instance : null;

    public override int GetByteCount(char[] chars, int index, int count) => 0;

    public override int GetBytes(char[] chars, int charIndex, int charCount, byte[] bytes, int byteIndex) => 0;

    public override int GetCharCount(byte[] bytes, int index, int count) => 0;

    public override int GetChars(byte[] bytes, int byteIndex, int byteCount, char[] chars, int charIndex) => 0;

    public override int GetMaxByteCount(int charCount) => 0;

    public override int GetMaxCharCount(int byteCount) => 0;
}
