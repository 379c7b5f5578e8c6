using System.Buffers.Binary;
using HarmonyDB.Remoting.Sockets;
using Xunit;

namespace HarmonyDB.Remoting.Tests;

/// <summary>The socket transport's framing, against a parser that sees the whole stream.</summary>
public sealed class FramingTests
{
    private const string TooLarge = "too large";

    [Fact]
    [Trait("Speed", "Slow")]
    public void RandomStreams_SplitTruncatedAndCorrupted_AreReadAsTheModelReadsThem() =>
        Assert.All(Enumerable.Range(0, 1_000), seed =>
        {
            var random = new Random(seed);
            var format = new FrameFormat(random.Next(1 << random.Next(1, 19)), IsBigEndian: seed % 2 == 0);
            using var written = new MemoryStream();
            List<(int Offset, string Payload)> frames = [];
            for (int i = random.Next(1, 12); i > 0; i--)
            {
                byte[] payload = new byte[format.MaxPayloadBytes >> (random.Next(3) * random.Next(10))];
                random.NextBytes(payload);
                frames.Add(((int)written.Length, Convert.ToBase64String(payload)));
                format.Write(written, payload);
            }

            byte[] bytes = written.ToArray();
            Assert.Equal(frames.Select(frame => frame.Payload), Read(bytes, format, random));

            bytes[frames[random.Next(frames.Count)].Offset + random.Next(4)] ^= (byte)(1 << random.Next(8));
            bytes = bytes[..^random.Next(Math.Min(9, bytes.Length))];
            Assert.Equal(Model(bytes, format), Read(bytes, format, random));
        });

    [Theory]
    [InlineData(100)]
    [InlineData(1 << 20)]
    public void Buffer_IsSmall_BeforeALargeFrameArrivesAndAfterIt(int arrivedBytes)
    {
        byte[] bytes = new byte[4 + arrivedBytes];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, 1 << 20);
        using var reader = new FrameReader(new MemoryStream(bytes), new FrameFormat(1 << 20, IsBigEndian: false));

        while (reader.WaitForFrame())
        {
            Assert.Equal(arrivedBytes, reader.Take().Length);
        }

        Assert.Equal(64 << 10, reader.BufferBytes);
    }

    private static List<string> Read(byte[] bytes, FrameFormat format, Random random)
    {
        List<string> frames = [];
        using var reader = new FrameReader(new SplitStream(bytes, random), format);
        try
        {
            while (reader.WaitForFrame())
            {
                frames.Add(Convert.ToBase64String(reader.Take()));
            }
        }
        catch (InvalidDataException)
        {
            frames.Add(TooLarge);
        }

        return frames;
    }

    private static List<string> Model(ReadOnlySpan<byte> bytes, FrameFormat format)
    {
        List<string> frames = [];
        while (bytes.Length >= 4)
        {
            long length = format.IsBigEndian
                ? BinaryPrimitives.ReadUInt32BigEndian(bytes)
                : BinaryPrimitives.ReadUInt32LittleEndian(bytes);
            if (length > Math.Min(format.MaxPayloadBytes, bytes.Length - 4))
            {
                return length > format.MaxPayloadBytes ? [.. frames, TooLarge] : frames;
            }

            frames.Add(Convert.ToBase64String(bytes.Slice(4, (int)length)));
            bytes = bytes[(4 + (int)length)..];
        }

        return frames;
    }

    private sealed class SplitStream(byte[] bytes, Random random) : MemoryStream(bytes)
    {
        public override int Read(byte[] buffer, int offset, int count) =>
            base.Read(buffer, offset, Math.Min(count, 1 + random.Next(1 << random.Next(19))));
    }
}
