using System.Text;

namespace HarmonyDB.Benchmarks.Cluster.Load;

/// <summary>
/// Header blocks of gRPC requests on one connection (HPACK, RFC 7541), as a client library makes them: a field is sent
/// once in full and entered in the dynamic table, and from then on it is one byte. No Huffman codes.
/// </summary>
internal sealed class HeaderEncoder
{
    private const byte IndexedPost = 0x83;
    private const byte IndexedHttp = 0x86;
    private const byte IndexedField = 0x80;
    private const byte LiteralIncremental = 0x40;
    private const int StaticTableEntries = 61;
    private const int AuthorityName = 1;
    private const int PathName = 4;
    private const int ContentTypeName = 31;

    private readonly string _authority;
    private readonly List<(int StaticName, string Name, string Value)> _dynamic = [];

    /// <summary>Creates the encoder of a connection.</summary>
    /// <param name="authority">Host and port.</param>
    public HeaderEncoder(string authority)
    {
        _authority = authority;
    }

    /// <summary>The token that each request carries; null for none.</summary>
    public string? Token { get; init; }

    /// <summary>Writes the block of a request.</summary>
    /// <returns>Its length in bytes.</returns>
    public int Write(Span<byte> output, string path)
    {
        output[0] = IndexedPost;
        output[1] = IndexedHttp;
        var length = 2;
        length += WriteField(output[length..], PathName, "", path);
        length += WriteField(output[length..], AuthorityName, "", _authority);
        length += WriteField(output[length..], ContentTypeName, "", "application/grpc");
        length += WriteField(output[length..], 0, "te", "trailers");
        length += Token is null ? 0 : WriteField(output[length..], 0, "token", Token);
        return length;
    }

    private int WriteField(Span<byte> output, int staticName, string name, string value)
    {
        var position = _dynamic.FindIndex(f => f.StaticName == staticName && f.Value == value);
        if (position >= 0)
        {
            // The newest entry has the lowest index.
            output[0] = (byte)(IndexedField | (StaticTableEntries + _dynamic.Count - position));
            return 1;
        }

        _dynamic.Add((staticName, name, value));
        output[0] = (byte)(LiteralIncremental | staticName);
        var length = 1;
        length += staticName == 0 ? WriteText(output[length..], name) : 0;
        return length + WriteText(output[length..], value);
    }

    // One byte of length holds 126 at most; every field of these requests is shorter.
    private static int WriteText(Span<byte> output, string text)
    {
        var length = Encoding.ASCII.GetBytes(text, output[1..]);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(length, 126);
        output[0] = (byte)length;
        return length + 1;
    }
}
