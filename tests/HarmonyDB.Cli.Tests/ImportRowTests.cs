using System.Text;
using HarmonyDB.Cli.Errors;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>Rows that may be no data, and quotes that may be ordinary characters.</summary>
public sealed class ImportRowTests
{
    private const string InchMark = "t1\ta\t1\nt2\t\"b\t2\nt3\t12\"\t3\n";
    private const string TwoHeaders = "Person,,Pay\nid,name,rate\ne1,Ida,21\ne2,Tom,19\n";
    private const string Totals = "id,rate\ne1,21\ne2,19\nTotal,40\n";

    private readonly FakeCluster _cluster = new();

    [Theory]
    [InlineData(InchMark, "--value-field 2", "line 2", "--no-quotes", "t1=a|t2=\"b|t3=12\"")]
    [InlineData("p,\"a\nb,c\"\n", "--value-field 2", "line 1", "--multiline", "p=a\nb,c")]
    [InlineData("\"p\nq\nr\"\ns\n", "", "line 1", "--no-quotes", "\"p=\"p|q=q|r\"=r\"|s=s")]
    [InlineData(TwoHeaders, "--header --value-field 3", "line 2", "--skip-line 2", "e1=21|e2=19")]
    [InlineData("id,rate\n-,EUR\ne1,21\ne2,19\n", "--value-field rate", "line 2", "--skip-line 2", "e1=21|e2=19")]
    [InlineData(Totals, "--value-field rate", "line 4", "--skip-line 4", "e1=21|e2=19")]
    [InlineData("p,\"x,y\"\nq,\"a\nb,c\"\n", "--value-field 2", "line 2", "--multiline", "p=x,y|q=a\nb,c")]
    [InlineData("key;value\na;\"x\nb;5\"\n", "", "line 2", "--no-quotes", "a=\"x|b=5\"")]
    [InlineData("sku,w,p\nno.,kg,EUR\na,2,1\nb,3,4\n", "--value-field p", "line 2", "--skip-line 2", "a=1|b=4")]
    [InlineData("id,n\na,1\nSum (1),1\nEnd\n", "--value-field n", "line 3", "--skip-line 3 --skip-line 4", "a=1")]
    [InlineData("id,n\na,1\nSubtotal,1\nb,2\n", "--value-field n", "line 3", "--skip-line 3", "a=1|b=2")]
    [InlineData("id,n\na,1\nid,n\nb,2\n", "--value-field n", "line 3", "--skip-line 3", "a=1|b=2")]
    [InlineData(Totals, "--value-field rate", "line 4", "--all-rows", "Total=40|e1=21|e2=19")]
    [InlineData("id,rate\ne1,21\n", "--value-field 2", "line 1", "--header", "e1=21")]
    [InlineData("Staff\ne1,21\ne2,19\n", "--value-field 2", "line 1", "--skip-line 1", "e1=21|e2=19")]
    [InlineData("p\0,\01\0\n\0", "--value-field 2", "zero bytes", "--encoding", null)]
    public async Task AmbiguousFile_IsRefused_AndTheNamedFlagImportsIt(
        string text, string options, string place, string flag, string? keys)
    {
        CommandRun refused = await ImportAsync(text, options);

        Assert.Equal((ExitCode.Usage, ""), (refused.ExitCode, _cluster.Content()));
        Assert.Contains(place, refused.Error, StringComparison.Ordinal);
        Assert.Contains(flag, refused.Error, StringComparison.Ordinal);
        CommandRun run = await ImportAsync(text, $"{options} {flag} {(keys is null ? "utf-16" : "")}");
        Assert.Equal((ExitCode.Success, keys ?? "p=1"), (run.ExitCode, _cluster.Content()));
    }

    [Theory]
    [InlineData(TwoHeaders, "--key-field id --value-field rate", "e1=21|e2=19")]
    [InlineData("id,rate\ne1,n/a\ne2,19\ne3,21\n", "--value-field rate", "e1=n/a|e2=19|e3=21")]
    [InlineData("p,\"a\nb\",1\n", "--value-field 2", "p=a\nb")]
    [InlineData("p,\"a\nb\"\nq,\"c\nd,e\"\n", "--value-field 2", "p=a\nb|q=c\nd,e")]
    [InlineData("sun,2\ntotal,5\ntree,1\n", "--value-field 2", "sun=2|total=5|tree=1")]
    [InlineData("p,\"a\nb\"\nq,\"d,e\"\n", "--value-field 2", "p=a\nb|q=d,e")]
    [InlineData("key,value\n\"p\",\"a\nb,c\"\n\"total\",\"5\"\n", "", "p=a\nb,c|total=5")]
    [InlineData("key,value\ntotal,1\n", "--all-rows", "total=1")]
    [InlineData("sku,note,price\nA1,,n/a\nA2,x,4\nA3,y,5\n", "--value-field price", "A1=n/a|A2=4|A3=5")]
    [InlineData("sku,type,note\nA1,email,\nA2,phone,x\n", "--value-field type", "A1=email|A2=phone")]
    public async Task SimilarFile_ThatIsClear_IsImported(string text, string options, string keys)
    {
        CommandRun run = await ImportAsync(text, options);

        Assert.Equal((ExitCode.Success, keys), (run.ExitCode, _cluster.Content()));
    }

    private async Task<CommandRun> ImportAsync(string text, string options)
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory();
        string file = Path.Combine(directory.FullName, "rows");
        await File.WriteAllBytesAsync(file, Encoding.UTF8.GetBytes(text));

        // As in a ConfigMap of Kubernetes.
        file = OperatingSystem.IsWindows() ? file : File.CreateSymbolicLink($"{file}-link", "rows").FullName;
        CommandRun run = await CommandRun.OfAsync(
            _cluster, ["import", file, .. options.Split(' ', StringSplitOptions.RemoveEmptyEntries)]);
        directory.Delete(recursive: true);
        return run;
    }
}
