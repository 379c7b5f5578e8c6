using System.IO.Compression;
using System.Text;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Import;
using HarmonyDB.Cli.Import.Tables;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>What <c>harmony import</c> makes of its input. In the texts here, each character is one byte.</summary>
public sealed class ImportFormatTests
{
    private readonly FakeCluster _cluster = new();

    [Theory]
    [InlineData("k;v", "", "k=k;v")]
    [InlineData("k;v\r\nl;w\r\n", "", "k=k;v|l=l;w")]
    [InlineData("\n\nk\n\nl\n", "", "k=k|l=l")]
    [InlineData("", "", "")]
    [InlineData("a;b;c\n", "--key-field 3", "c=a;b;c")]
    [InlineData("a::\"b::c\n", "--delimiter :: --key-field 3", "c=a::\"b::c")]
    [InlineData("a\tb\n", "--delimiter \\t --key-field 2 --prefix p/", "p/b=a\tb")]
    [InlineData("a;1,5\nb;2,5\n", "", "a=a;1,5|b=b;2,5")]
    [InlineData("a;5\" disk\nb;{\"x\":1}\n", "", "a=a;5\" disk|b=b;{\"x\":1}")]
    [InlineData("{x};1\n[y];2\n", "", "[y]=[y];2|{x}={x};1")]
    [InlineData("{\"k\":1};x\n", "", "{\"k\":1}={\"k\":1};x")]
    [InlineData("{\"id\":\"a\"}\n", "--delimiter \" --key-field 4", "a={\"id\":\"a\"}")]
    public async Task FileThatTheFirstReleaseReadCorrectly_GivesTheSameKeys(string input, string options, string keys)
    {
        CommandRun run = await ImportAsync(input, options);
        Assert.Equal((0, "", keys), (run.ExitCode, run.Error, _cluster.Content()));
    }

    [Theory]
    [InlineData("\"Doe, J\",1\n\"Doe, K\",2\n", "", "Doe, J=\"Doe, J\",1|Doe, K=\"Doe, K\",2")]
    [InlineData("p,\"one\ntwo\"\nq,3\n", "", "p=p,\"one\ntwo\"|q=q,3")]
    [InlineData("p,\"say \"\"hi\"\"\"\n", "--value-field 2", "p=say \"hi\"")]
    [InlineData("p,\"x;y\"\nq,\"z;w\"\n", "--value-field 2", "p=x;y|q=z;w")]
    [InlineData("p\t1,5\nq\t2,5\n", "--value-field 2", "p=1,5|q=2,5")]
    [InlineData("p\t\"x\" y\n", "--value-field 2 --no-quotes", "p=\"x\" y")]
    [InlineData("p|1\nq|2\n", "--value-field 2", "p=1|q=2")]
    [InlineData("id,tags\np,x;y\nq,z;w\n", "--header --value-field 2", "p=x;y|q=z;w")]
    [InlineData("os\tn\np (a; b)\t1\nq (c; d)\t2\n", "--header --value-field 2", "p (a; b)=1|q (c; d)=2")]
    [InlineData("id,a;b\np,x;y\n", "--key-field id --value-field 2", "p=x;y")]
    [InlineData("p;x,1,2\nq;y,3,4\n", "--value-field 3", "p;x=2|q;y=4")]
    [InlineData("key,value\n\"p\",\"x;y\"\n\"q\",\"\"\n", "", "p=x;y|q=")]
    [InlineData("key,value\n", "", "")]
    [InlineData("key;value\np;1\n", "", "p=1")]
    [InlineData("id,2019,2020\np,1,2\n", "--key-field id --value-field 2020", "p=2")]
    [InlineData("id,2019,2020\np,1,2\n", "--value-field 2019", "p=1")]
    [InlineData("id, n, c\np, \"L, \"\"A\"\"\", B\nq, R, D\n", "--value-field n", "p=L, \"A\"|q=R")]
    [InlineData("id, n, c\n\"p\", L, B\n", "--value-field c", "p=B")]
    [InlineData("sep=:\r\np:1\r\n", "--value-field 2", "p=1")]
    [InlineData("\u00ef\u00bb\u00bfp;1\n", "", "p=p;1")]
    [InlineData("p;\"1\n2\"\rq;3\r", "--value-field 2", "p=1\n2|q=3")]
    [InlineData("p;1\n;\n  \n\"\";\"\"\nq;2\n", "--value-field 2", "p=1|q=2")]
    [InlineData("id,mail\np,1\n", "--header", "p=p,1")]
    [InlineData("id,mail\np,1\n", "--key-field Mail --value-field id", "1=p")]
    [InlineData("Z\u00fcrich;1\n", "--encoding windows-1252 --value-field 2", "Z\u00c3\u00bcrich=1")]
    [InlineData("{\"key\":\"p\",\"value\":\"1\"}\n\n{\"value\":{\"x\":1},\"key\":2}", "", "2={\"x\":1}|p=1")]
    [InlineData("{\"key_base64\":\"/w==\",\"value_base64\":\"AA==\"}\n", "", "\u00ff=\0")]
    [InlineData("{\"id\":\"p\",\"n\":1}\n", "--key-field id", "p={\"id\":\"p\",\"n\":1}")]
    [InlineData("[\n {\"key\":\"p\",\n\"value\":\"1\"},\n {\"key\":\"q\",\"value\":\"2\"}\n]\n", "", "p=1|q=2")]
    [InlineData("{\n \"key\": \"p\",\n \"value\": \"1\"\n}\n", "", "p=1")]
    [InlineData("{\"header\":{},\"kvs\":[{\"key\":\"cA==\",\"value\":\"Nw==\"},{\"key\":\"cQ==\"}],\"count\":2}",
        "", "p=7|q=")]
    [InlineData("{\"header\":{\"revision\":1}}\n", "", "")]
    public async Task Input_IsRecognized(string input, string options, string keys)
    {
        CommandRun run = await ImportAsync(input, options);
        Assert.Equal((0, "", keys), (run.ExitCode, run.Error, _cluster.Content()));
    }

    [Theory]
    [InlineData("Stock;\n\nsku;n\np;1\n", "--header", "p=p;1", "line 3 is the header")]
    [InlineData("Stock\nin May\nsku,n\np,1\n", "--key-field sku --value-field n", "p=1", "line 3 is the header")]
    [InlineData("p;1\np;2\n", "", "p=p;2", "line 2 replaces line 1")]
    [InlineData("Z\u00fcrich;1\n", "--value-field 2", "Z\u00fcrich=1", "line 1 is not UTF-8")]
    [InlineData("p;1\r2\nq;2\n", "", "p=p;1\r2|q=q;2", "line 1 has a carriage return")]
    [InlineData("Doe, J;1\nRoe, K;2\n", "--value-field 2", "Doe, J=1|Roe, K=2", "both ';' and ','")]
    [InlineData("1|Lee, A|B\n2|Ray, B|D\n", "--value-field 2", "1=Lee, A|2=Ray, B", "using '|'")]
    [InlineData("A=1\nB=2\n", "", "A=1=A=1|B=2=B=2", "no delimiter was found")]
    [InlineData("id,1,2\np,x,y\n", "--header --value-field 2", "p=x", "the field named 2 has number 3")]
    [InlineData("key,value\n\"p\",\"'=1\"\n", "", "p='=1", "may have been escaped")]
    [InlineData("p,1\n", "--delimiter ;", "p,1=p,1", "';' does not occur")]
    [InlineData("p ;1\n", "", "p =p ;1", "ends with a space")]
    [InlineData("{\"kvs\":[{\"key\":\"cA==\"}],\"more\":true}", "", "p=", "only a part")]
    public async Task DoubtfulInput_IsImportedWithAWarning(string input, string options, string keys, string warning)
    {
        CommandRun run = await ImportAsync(input, options);
        Assert.Equal((0, keys), (run.ExitCode, _cluster.Content()));
        Assert.Contains(warning, run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Doe, J\nRoe, K\n", "", "the delimiter is ambiguous")]
    [InlineData("user|1\nuser|2\n", "", "the delimiter is ambiguous")]
    [InlineData("p,x;y\nq,z;w\n", "", "both ';' and ','")]
    [InlineData("p;a,b\nq;c,d\n", "", "both ';' and ','")]
    [InlineData("p;\"5 inch\nq;2\n", "", "line 1 has a quote that is not closed")]
    [InlineData("p;x\t1\nq;y\t2\n", "", "--delimiter ';' or --delimiter '\\t'")]
    [InlineData("p;a,b\nq;c,d\n", "--value-field 2", "both ';' and ','")]
    [InlineData("[\n [\"a\",\"1\"],\n [\"b\",\"2\"]\n]\n", "", "JSON without objects")]
    [InlineData("[\"a\",1]\n[\"b\",2]\n", "", "JSON without objects")]
    [InlineData("id, n\np, \"x\ny\"\n", "--value-field n", "line 2 has a quote that is not closed")]
    [InlineData("sep=,\np,1\n", "--delimiter ;", "line 1 names ','")]
    [InlineData("id,n\np,1\n", "--key-field sku", "has no field 'sku'")]
    [InlineData("id,id\np,1\n", "--key-field id", "more than one field 'id'")]
    [InlineData("p,1\nq,\"2\nr,3\n", "--value-field 2", "line 2 has a quote that is not closed")]
    [InlineData("{\"id\":\"p\"}\n", "", "has no field 'key'")]
    [InlineData("{\"key\":\"p\",\"value\":\"1\"}\n", "--header", "the input is JSON")]
    [InlineData("PK\u0003\u0004", "", "a workbook")]
    [InlineData("harmony-dump 1\n", "", "harmony store load")]
    [InlineData("{\"type\":\"journal\",\"format\":1}\n", "", "harmony journal import")]
    public async Task AmbiguousInput_IsRejectedBeforeTheFirstWrite(string input, string options, string cause)
    {
        CommandRun run = await ImportAsync(input, options);
        Assert.Equal((ExitCode.Usage, 0), (run.ExitCode, _cluster.Attempts));
        Assert.Contains(cause, run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("p;\"1\n1\"\n;2\nq;3\n", "", "line 3: field 1 is empty")]
    [InlineData("id,n\np,1\nx,1,5\nq,2\n", "--value-field n", "line 3: has 3 fields, but the header has 2")]
    [InlineData("{\"key\":\"p\",\"value\":1}\n{\"key\n{\"key\":\"q\",\"value\":1}", "", "line 2: invalid JSON")]
    [InlineData(
        "{\"key\":\"p\",\"value\":1}\n{\"key\":\"\\ud800\"}\n{\"key\":\"q\",\"value\":1}", "", "line 2: has half")]
    public async Task BadRecord_IsReportedAndTheOthersAreWritten(string input, string options, string problem)
    {
        CommandRun run = await ImportAsync(input, options);
        Assert.Equal((ExitCode.Failed, 2), (run.ExitCode, _cluster.Count));
        Assert.Contains(problem, run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("utf-16", true, false)]
    [InlineData("utf-16BE", true, true)]
    [InlineData("utf-32", true, false)]
    [InlineData("utf-8", true, true)]
    [Trait("Speed", "Slow")]
    public async Task EncodedOrCompressedInput_IsConverted(string name, bool hasMark, bool isGzip)
    {
        var encoding = Encoding.GetEncoding(name);
        byte[] bytes = [.. hasMark ? encoding.Preamble : [], .. encoding.GetBytes("ü\t1\r\nq\t2\r\n")];
        await ImportAsync(Encoding.Latin1.GetString(isGzip ? Gzip(bytes) : bytes), "--value-field 2");
        Assert.Equal(("1", "2", 2), (_cluster.ValueOf("ü"), _cluster.ValueOf("q"), _cluster.Count));
    }

    [Fact]
    public async Task FileThatIsTruncatedAfterItsSample_IsRejectedBeforeTheFirstWrite()
    {
        string file = Path.GetTempFileName();
        string rows = string.Concat(Enumerable.Range(0, 100_000).Select(i => $"k{i};{i}\n"));
        await File.WriteAllBytesAsync(file, Gzip(Encoding.UTF8.GetBytes(rows))[..^100]);
        CommandRun run = await CommandRun.OfAsync(_cluster, "import", file);
        File.Delete(file);
        Assert.Equal((ExitCode.Usage, 0), (run.ExitCode, _cluster.Attempts));
        Assert.Contains("truncated", run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("\nq;2\n", 2)]
    [InlineData("", 1)]
    [Trait("Speed", "Slow")]
    public async Task LineOverTheLimit_IsOneBadLine(string rest, int written)
    {
        CommandRun run = await ImportAsync("p;1\n" + new string('x', (3 * RowReader.MaxRowBytes) + 17) + rest, "");
        Assert.Equal(written, _cluster.Count);
        Assert.Contains("1 line could not be written:\n  line 2: longer than", run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "import", "-")]
    [InlineData("{\"kvs\":[{\"key\":\"", "import", "-")]
    [InlineData("\nput k ", "txn")]
    [Trait("Speed", "Slow")]
    public async Task EndlessLine_IsRejected(string start, params string[] arguments)
    {
        var run = new CommandRun { ByteInput = new EndlessLine(Encoding.UTF8.GetBytes(start)) };
        await run.RunAsync(arguments);
        Assert.NotEqual(0, run.ExitCode);
        Assert.Matches("too long|longer than", run.Error);
    }

    [Theory]
    [InlineData(1, ",", "\n")]
    [InlineData(2, ";", "\r\n")]
    [InlineData(3, "\t", "\r")]
    [Trait("Speed", "Slow")]
    public void RandomQuotedFields_AreReadBackAcrossReads(int seed, string delimiter, string lineBreak)
    {
        var random = new Random(seed);
        string[] values = [.. Enumerable.Range(0, 8000)
            .Select(_ => random.GetString("ab\"\n\r,;\t ", random.Next(90)))];
        string text = string.Concat(
            values.Select((value, i) => $"k{i}{delimiter}\"{value.Replace("\"", "\"\"")}\"{lineBreak}"));
        var source = new ImportSource(
            () => new MemoryStream(Encoding.UTF8.GetBytes(text)),
            new ImportOptions { ValueField = "2" },
            new ImportWarnings(Assert.Fail));
        var read = source.Read(CancellationToken.None).Cast<ImportRecord>();
        Assert.Equal(values, read.Select(record => Encoding.UTF8.GetString(record.Value)));
    }

    [Theory]
    [InlineData("agents.tsv", "p;x\t1\n")]
    [InlineData("AGENTS.TSV.gz", "p;x\t1\n")]
    [InlineData("agents.psv", "p;x|1\n")]
    public async Task TwoReadings_TheExtensionDecides(string name, string input)
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory();
        string file = Path.Combine(directory.FullName, name);
        await File.WriteAllTextAsync(file, input);
        CommandRun run = await CommandRun.OfAsync(_cluster, "import", file, "--value-field", "2");
        directory.Delete(recursive: true);
        Assert.Equal((0, "p;x=1"), (run.ExitCode, _cluster.Content()));
    }

    internal static byte[] Gzip(byte[] bytes)
    {
        var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Fastest))
        {
            gzip.Write(bytes);
        }

        return packed.ToArray();
    }

    private async Task<CommandRun> ImportAsync(string input, string options)
    {
        var run = new CommandRun
        {
            ClientFor = _ => _cluster,
            ByteInput = new MemoryStream(Encoding.Latin1.GetBytes(input)),
        };
        await run.RunAsync($"import - --concurrency 2 {options}".Split(' ', StringSplitOptions.RemoveEmptyEntries));
        return run;
    }

    private sealed class EndlessLine(byte[] start) : MemoryStream(start)
    {
        public override int Read(byte[] buffer, int offset, int count)
        {
            int read = base.Read(buffer, offset, count);
            buffer.AsSpan(offset + read, count - read).Fill((byte)'x');
            return count;
        }
    }
}
