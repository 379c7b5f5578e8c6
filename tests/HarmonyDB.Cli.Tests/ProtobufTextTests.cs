using System.Text;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using HarmonyDB.Cli.Output;
using Xunit;

namespace HarmonyDB.Cli.Tests;

public sealed class ProtobufTextTests
{
    [Theory]
    [InlineData("0a036162631096011a020807", "{1: \"abc\", 2: 150, 3: {1: 7}}")]
    [InlineData("08ffffffffffffffffff01", "{1: -1}")]
    [InlineData("090000000000002940", "{1: 12.5 (0x4029000000000000)}")]
    [InlineData("097b00000000000000", "{1: 123 (0x000000000000007b)}")]
    [InlineData("0dcdcccc3d15feffffff", "{1: 0.1 (0x3dcccccd), 2: -2 (0xfffffffe)}")]
    [InlineData("0a0012030102031a01ff", "{1: \"\", 2: x'010203', 3: x'ff'}")]
    [InlineData("12026869", "{2: \"hi\"}")]
    [InlineData("120cc3bc1b5b324a0a225ce280ae", """{2: "ü\u{1b}[2J\n\"\\\u{202e}"}""")]
    [InlineData("f8ffffff0f01", "{536870911: 1}")]
    [InlineData("", null)]
    [InlineData("6869", null)]
    [InlineData("0001", null)]
    [InlineData("0880", null)]
    [InlineData("0a0561", null)]
    [InlineData("0b0c", null)]
    [InlineData("0900", null)]
    [InlineData("08ffffffffffffffffff02", null)]
    [InlineData("0affffffffffffffffff01", null)]
    public void Bytes_AreShownByFieldNumber_IfTheyAreAMessage(string hex, string? expected) =>
        Assert.Equal(expected, ProtobufText.Of(Convert.FromHexString(hex)));

    [Fact]
    public void MessageOfOneLongString_IsNotTakenForText()
    {
        const string Id = "0f8fad5b-d9cb-469f-a165-70867728950e";

        Assert.Equal($"{{1: \"{Id}\"}}", ProtobufText.Of(new StringValue { Value = Id }.ToByteArray()));
    }

    [Fact]
    public void DepthFieldsAndSizes_AreLimited()
    {
        byte[] nested = [8, 1];
        for (int i = 0; i < 5000; i++)
        {
            nested = InField1(nested);
        }

        Assert.Matches(@"^(\{1: ){8}x'[0-9a-f]{512}'\.\.\. \([\d,]+ bytes\)\}{8}$", ProtobufText.Of(nested));
        Assert.Equal(
            $"{{{string.Concat(Enumerable.Repeat("1: 8, ", 1000))}...}}",
            ProtobufText.Of(Enumerable.Repeat((byte)8, 9000).ToArray()));
        Assert.Equal(
            $"{{1: \"{new string('ü', 256)}\"... (600 bytes)}}",
            ProtobufText.Of(InField1(Encoding.UTF8.GetBytes(new string('ü', 300)))));
        Assert.Null(ProtobufText.Of(InField1(new byte[ProtobufText.MaxMessageBytes])));
    }

    [Fact]
    public void RandomContent_NeverControlsATerminal()
    {
        var random = new Random(1);
        for (int i = 0; i < 20_000; i++)
        {
            byte[] bytes = new byte[random.Next(8)];
            random.NextBytes(bytes);

            Assert.DoesNotContain(ProtobufText.Of(InField1(bytes))!.EnumerateRunes(), ByteText.IsControl);
        }
    }

    private static byte[] InField1(byte[] content) =>
        content is [] ? [10, 0] : new BytesValue { Value = ByteString.CopyFrom(content) }.ToByteArray();
}
