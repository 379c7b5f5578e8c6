using System.Text;
using HarmonyDB.Cli.Errors;
using Xunit;

namespace HarmonyDB.Cli.Tests;

[Trait("Speed", "Slow")]
public sealed class ExportCommandTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("harmony-export-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Theory]
    [InlineData("keys.jsonl")]
    [InlineData("keys.jsonl.gz")]
    public async Task ExportThenImport_RestoresEveryByte(string name)
    {
        var (source, target, random) = (new FakeCluster(), new FakeCluster(), new Random(7));
        source.With("empty", "").With(" ü😀\u202e", "\"\\\r\n\u2028\u009b").With("large", new string('"', 1_200_000));
        for (int i = 0; i < 300; i++)
        {
            byte[] bytes = new byte[2 + random.Next(6)];
            random.NextBytes(bytes);
            source.With(bytes[1..], bytes);
        }

        string file = Path.Combine(_directory.FullName, name);
        Assert.Equal(0, (await CommandRun.OfAsync(source, "export", "-o", file)).ExitCode);
        Assert.True(OperatingSystem.IsWindows()
            || File.GetUnixFileMode(file) == (UnixFileMode.UserRead | UnixFileMode.UserWrite));
        CommandRun import = await CommandRun.OfAsync(target, "import", file);
        Assert.Equal((0, "", source.Content()), (import.ExitCode, import.Error, target.Content()));
        Assert.Equal(ExitCode.Usage, (await CommandRun.OfAsync(source, "export", "-o", file)).ExitCode);
    }

    [Theory]
    [InlineData("0", 301)]
    [InlineData("200", 200)]
    public async Task Export_ReadsEveryLaterPageAtOneRevision(string asked, long revision)
    {
        var cluster = new FakeCluster();
        Enumerable.Range(0, 300).ToList().ForEach(i => cluster.With($"p/{i:000}", "v"));
        CommandRun run = await CommandRun.OfAsync(cluster, "export", "--prefix", "p/", "--rev", asked);

        string[] lines = Encoding.UTF8.GetString(run.Bytes.ToArray()).Split('\n');
        Assert.Equal((301, """{"key":"p/299","value":"v"}"""), (lines.Length, lines[299]));
        Assert.Equal(revision, Assert.Single(cluster.RangeRequests.Skip(1).Select(page => page.Revision).Distinct()));
    }

    [Theory]
    [InlineData("=1+1", "'=1+1")]
    [InlineData(" @SUM(A1)", "' @SUM(A1)")]
    [InlineData("-2+3", "'-2+3")]
    [InlineData("\tx", "'\tx")]
    [InlineData("-2.5", "-2.5")]
    [InlineData("a;=\"b\"", "a;=\"\"b\"\"")]
    [InlineData("\u001b[2J", "\"\"\\x1b[2J\"\"")]
    public async Task CsvExport_KeepsCellsFromBecomingFormulas(string text, string cell)
    {
        CommandRun run = await CommandRun.OfAsync(new FakeCluster().With(text, text), "export", "--format", "csv");
        Assert.Equal($"key,value\n\"{cell}\",\"{cell}\"\n", Encoding.UTF8.GetString(run.Bytes.ToArray()));
    }

    [Theory]
    [InlineData("\r\n", "utf-8", false)]
    [InlineData("\r\n", "utf-16", false)]
    [InlineData("\r", "utf-8", true)]
    public async Task StoreLoad_DumpThatAnotherToolSaved_IsLoaded(string lineBreak, string encodingName, bool isGzip)
    {
        string original = Path.Combine(_directory.FullName, "old.hdb");
        using (var store = Storage.Tree.Store.Open(original, new() { Disk = new Storage.Files.SystemDisk() }))
        using (var transaction = store.BeginWrite())
        {
            transaction.OpenTree("t"u8).Put("k"u8, "a\r\nb"u8);
            transaction.Commit(Storage.Tree.Durability.Flushed);
        }

        byte[] dump = (await CommandRun.OfAsync(new FakeCluster(), "store", "dump", original)).Bytes.ToArray();
        var encoding = Encoding.GetEncoding(encodingName);
        byte[] saved =
            [.. encoding.Preamble, .. encoding.GetBytes(Encoding.ASCII.GetString(dump).Replace("\n", lineBreak))];
        var load = new CommandRun { ByteInput = new MemoryStream(isGzip ? ImportFormatTests.Gzip(saved) : saved) };
        await load.RunAsync("store", "load", original + "2", "-");

        Assert.Equal("", load.Error);
        Assert.Equal(
            dump, (await CommandRun.OfAsync(new FakeCluster(), "store", "dump", original + "2")).Bytes.ToArray());
    }
}
