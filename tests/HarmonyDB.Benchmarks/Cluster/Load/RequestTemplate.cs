using System.Buffers.Binary;
using System.Text;
using Google.Protobuf;
using HarmonyDB.Server.Etcd;

namespace HarmonyDB.Benchmarks.Cluster.Load;

/// <summary>A gRPC request of which only the number in its key changes.</summary>
internal sealed class RequestTemplate
{
    private const int PrefixBytes = 5;
    private const int Digits = 8;
    private const string KeyPrefix = "bench/key/";
    private const string PutPath = "/etcdserverpb.KV/Put";
    private const string RangePath = "/etcdserverpb.KV/Range";

    private readonly byte[] _frame;
    private readonly int _digitsAt;

    private RequestTemplate(string path, IMessage message, int answerBytesMinimum)
    {
        Path = path;
        AnswerBytesMinimum = answerBytesMinimum;
        var body = message.ToByteArray();
        _frame = new byte[PrefixBytes + body.Length];
        BinaryPrimitives.WriteInt32BigEndian(_frame.AsSpan(1), body.Length);
        body.CopyTo(_frame, PrefixBytes);
        _digitsAt = _frame.AsSpan().IndexOf(Encoding.ASCII.GetBytes(KeyPrefix)) + KeyPrefix.Length;
    }

    /// <summary><c>/package.Service/Method</c>.</summary>
    public string Path { get; }

    /// <summary>Length of the message with its gRPC prefix.</summary>
    public int LengthBytes => _frame.Length;

    /// <summary>A response that is shorter lacks what was asked for.</summary>
    public int AnswerBytesMinimum { get; }

    /// <summary>Puts of a value.</summary>
    public static RequestTemplate Put(byte[] value) =>
        new(PutPath, new PutRequest { Key = Key(0), Value = UnsafeByteOperations.UnsafeWrap(value) }, 1);

    /// <summary>Gets of a key whose value has at least so many bytes.</summary>
    public static RequestTemplate Get(int valueBytes, bool serializable) =>
        new(RangePath, new RangeRequest { Key = Key(0), Serializable = serializable }, valueBytes);

    /// <summary>Writes the message for one key.</summary>
    public void Write(Span<byte> output, int number)
    {
        _frame.CopyTo(output);
        for (var i = Digits - 1; i >= 0; i--, number /= 10)
        {
            output[_digitsAt + i] = (byte)('0' + (number % 10));
        }
    }

    private static ByteString Key(int number) =>
        ByteString.CopyFromUtf8(KeyPrefix + number.ToString("D8", System.Globalization.CultureInfo.InvariantCulture));
}
