using Xunit;

namespace HarmonyDB.Persistence.Tests;

public sealed class StoredPayloadTests
{
    [Theory]
    [InlineData(
        Plugins.Writer, "02" + "FEFFFFFF" + "010073" + "0200C3BC" + "0F8FAD5BD9CB469FA16570867728950E" + "0708")]
    [InlineData("w", "01" + "FEFFFFFF" + "010073" + "0200C3BC" + "010077" + "0708")]
    public void Encoding_IsTheDocumentedOne_AndEveryCutHeaderIsRejected(string writer, string hex)
    {
        byte[] bytes = Convert.FromHexString(hex);

        Assert.Equal(bytes, new StoredPayload(-2, "s", new byte[] { 7, 8 }, "ü", writer).Encode());
        var read = StoredPayload.Decode(bytes);
        Assert.Equal(
            (-2, "s", "ü", writer), (read.SerializerId, read.SerializerManifest, read.Manifest, read.WriterGuid));
        Assert.Equal(bytes[^2..], read.Bytes.ToArray());
        Assert.All(
            Enumerable.Range(0, bytes.Length - 2),
            length => Assert.Throws<InvalidDataException>(() => StoredPayload.Decode(bytes.AsMemory(0, length))));
    }

    [Theory]
    [InlineData("0F8FAD5B-D9CB-469F-A165-70867728950E")]
    [InlineData(" " + Plugins.Writer)]
    [InlineData("")]
    public void Writer_ThatIsNoCanonicalGuid_KeepsItsSpelling(string writer) =>
        Assert.Equal(writer, StoredPayload.Decode(new StoredPayload(1, "", default, "", writer).Encode()).WriterGuid);
}
