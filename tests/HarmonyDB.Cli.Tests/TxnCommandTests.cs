using System.Text;
using HarmonyDB.Cli.Commands.Txn;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>Transactions as etcdctl writes them, on the standard input.</summary>
public sealed class TxnCommandTests
{
    [Fact]
    public async Task Txn_AllParts_AreSentAndAnsweredInOrder()
    {
        var client = new FakeCluster
        {
            TxnAnswer = header => new TxnResult(header, true,
            [
                new PutResult(header, null),
                new DeleteRangeResult(header, 2, []),
                new RangeResult(header, [new KeyValue(Bytes("k"), Bytes("v"), 2, 2, 1, 0)], false, 1),
                new RangeResult(header, [], false, 7),
            ]),
        };
        var run = new CommandRun
        {
            ClientFor = _ => client,
            Input = """
                mod("a") > "5"
                value("b") != "x \"y\"\n"

                put a 'one two' --lease=7f
                del x --prefix
                get k z --limit 3 --rev=2 --keys-only
                get "" --count-only


                """,
        };
        await run.RunAsync("txn");
        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains("key is expected", run.Error, StringComparison.Ordinal);

        run = new CommandRun
        {
            ClientFor = _ => client,
            Input = run.Input.Replace("get \"\"", "get n", StringComparison.Ordinal) + "get a\n\n",
        };
        await run.RunAsync("txn");
        Assert.Equal((0, "SUCCESS\n\nOK\n\n2\n\nk\nv\n\n7\n", ""), (run.ExitCode, run.Output, run.Error));

        var sent = Assert.Single(client.TxnRequests);
        Assert.Equal(
            ["Mod a Greater 5 ", "Value b NotEqual 0 x \"y\"\n"],
            sent.Compares.Select(c => $"{c.Target} {Text(c.Key)} {c.Result} {c.Number} {Text(c.Bytes)}"));
        var put = Assert.IsType<PutRequest>(sent.Success[0]);
        Assert.Equal(("a", "one two", 0x7fL), (Text(put.Key), Text(put.Value), put.Lease));
        var delete = Assert.IsType<DeleteRangeRequest>(sent.Success[1]);
        Assert.Equal(("x", "y"), (Text(delete.Key), Text(delete.RangeEnd)));
        var get = Assert.IsType<RangeRequest>(sent.Success[2]);
        Assert.Equal(
            ("k", "z", 3L, 2L, true), (Text(get.Key), Text(get.RangeEnd), get.Limit, get.Revision, get.KeysOnly));
        Assert.Equal("a", Text(Assert.IsType<RangeRequest>(Assert.Single(sent.Failure)).Key));
    }

    [Fact]
    public async Task Txn_AsJson_HasEtcdsNames()
    {
        var client = new FakeCluster
        {
            TxnAnswer = header => new TxnResult(header, false, [new DeleteRangeResult(header, 2, [])]),
        };
        var run = new CommandRun { ClientFor = _ => client, Input = "\n\ndel a\n\n" };
        await run.RunAsync("txn", "-w", "json");
        const string Header = """{"cluster_id":"1","member_id":"161","revision":"1","raft_term":"3"}""";
        const string Nested = """{"cluster_id":"0","member_id":"0","revision":"1","raft_term":"0"}""";
        Assert.Equal(
            $$$"""{"header":{{{Header}}},"succeeded":false"""
                + $$$""","responses":[{"response_delete_range":{"header":{{{Nested}}},"deleted":"2"}}]}""" + "\n",
            run.Output);
    }

    [Fact]
    public async Task Txn_Interactive_SaysWhichPartIsExpected()
    {
        var run = new CommandRun { Input = "\n\n\n" };
        await run.RunAsync("txn", "-i");
        Assert.Equal("compares:\nsuccess requests (get, put, del):\nfailure requests (get, put, del):\n", run.Error);
        Assert.Equal("SUCCESS\n", run.Output);
    }

    [Theory]
    [InlineData("a = 1", "a comparison such as")]
    [InlineData("size(\"a\") = \"1\"", "'size' is none of")]
    [InlineData("mod(\"a\") ~ \"1\"", "=, !=, < or >")]
    [InlineData("mod(\"a\") = \"x\"", "'x' is not a number")]
    [InlineData("value(\"a\") = 1", "double quotes")]
    [InlineData("\ndel a'b c'", "a quote opens inside a word")]
    [InlineData("\nput k {\"a\":\"b c\"}", "a quote opens inside a word")]
    [InlineData("mod(\"a\") = 0\n\n\nput a mine\n\nget a", "text follows the third part")]
    [InlineData("mod(\"a\" = \"1\"", "closing parenthesis")]
    [InlineData("mod(\"\") = \"1\"", "the key is empty")]
    [InlineData("mod(\"a\") = \"1\" 2", "something follows")]
    [InlineData("mod(\"a", "not closed")]
    [InlineData("value(\"a\") = \"\\q\"", "after a backslash")]
    [InlineData("\nput a", "put takes a key and a value")]
    [InlineData("\nput a 'b", "single quote is not closed")]
    [InlineData("\ninc a", "'inc' is none of")]
    [InlineData("\nget a b --prefix", "either the end of a range or --prefix")]
    [InlineData("\nget a --limit=x", "--limit takes a number")]
    [InlineData("\ndel a --rev=2", "has no meaning here")]
    [InlineData("\nput a b --lease=xyz", "not a hexadecimal lease ID")]
    public async Task Txn_MalformedLine_IsRefusedBeforeAnythingIsSent(string input, string what)
    {
        var client = new FakeCluster();
        var run = new CommandRun { ClientFor = _ => client, Input = input + "\n\n\n\n" };
        await run.RunAsync("txn");
        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains(what, run.Error, StringComparison.Ordinal);
        Assert.Empty(client.TxnRequests);
    }

    [Theory]
    [InlineData("")]
    [InlineData("mod(\"a\") = \"1\"\n")]
    [InlineData("\ndel orders/2024-1")]
    [InlineData("\ndel a\n\n")]
    [InlineData("\ndel a\n\ndel b\n")]
    [InlineData("\ndel a\n\n ")]
    public async Task Txn_InputThatWasCutOff_IsRefused(string input)
    {
        var client = new FakeCluster();
        var run = new CommandRun { ClientFor = _ => client, Input = input };
        await run.RunAsync("txn");
        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains("the input ended", run.Error, StringComparison.Ordinal);
        Assert.Empty(client.TxnRequests);
    }

    [Fact]
    public async Task Txn_BytesThatAreNotUtf8_AreRefused()
    {
        var client = new FakeCluster();
        var run = new CommandRun
        {
            ClientFor = _ => client,
            ByteInput = new MemoryStream([.. "\nput k caf"u8, 0xe9, .. "\n\n\n"u8]),
        };
        await run.RunAsync("txn");
        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains("not UTF-8", run.Error, StringComparison.Ordinal);
        Assert.Empty(client.TxnRequests);
    }

    [Fact]
    public async Task Txn_EmptyPrefix_IsEveryKey()
    {
        var client = new FakeCluster();
        var run = new CommandRun { ClientFor = _ => client, Input = "\nget \"\" --prefix\ndel '' --prefix\n\n\n" };
        await run.RunAsync("txn");
        Assert.True(run.ExitCode == 0, run.Error);
        var sent = Assert.Single(client.TxnRequests).Success;
        Assert.Equal(("\0", "\0"), sent[0] is RangeRequest get ? (Text(get.Key), Text(get.RangeEnd)) : default);
        Assert.Equal(
            ("\0", "\0"), sent[1] is DeleteRangeRequest delete ? (Text(delete.Key), Text(delete.RangeEnd)) : default);
    }

    [Theory]
    [InlineData("a  b\tc", "a|b|c")]
    [InlineData("'b c'd \"e\\tf\"", "b cd|e\tf")]
    [InlineData("\"\" ''", "|")]
    public void Words_AreSplitAtSpacesOutsideQuotes(string line, string words) =>
        Assert.Equal(words, string.Join('|', TxnWords.Split(line).Select(word => word.Text)));

    [Theory]
    [InlineData("put k {\"a\":\"b\"}", "{\"a\":\"b\"}")]
    [InlineData("put k it's", "it's")]
    [InlineData("put k \"--x\"", "--x")]
    [InlineData("put k '--lease=1'", "--lease=1")]
    [InlineData("put --lease=\"7f\" -- k --x", "--x")]
    public async Task Txn_Value_IsStoredAsEtcdctlStoresIt(string line, string value)
    {
        var client = new FakeCluster();
        await new CommandRun { ClientFor = _ => client, Input = $"\n{line}\n\n\n" }.RunAsync("txn");
        Assert.Equal(value, Text(Assert.IsType<PutRequest>(client.TxnRequests.Single().Success.Single()).Value));
    }

    [Theory]
    [InlineData("\n", "utf-8")]
    [InlineData("\r\n", "utf-16")]
    [InlineData("\r", "utf-8")]
    public async Task Txn_BareNumberWithAnyLineBreakAndEncoding_IsRead(string lineBreak, string encodingName)
    {
        var (client, encoding) = (new FakeCluster(), Encoding.GetEncoding(encodingName));
        var text = "version(\"k\") = 7\n\nput k ü\n\n\n\n".ReplaceLineEndings(lineBreak);
        var input = new MemoryStream([.. encoding.Preamble, .. encoding.GetBytes(text)]);
        await new CommandRun { ClientFor = _ => client, ByteInput = input }.RunAsync("txn");
        var sent = Assert.Single(client.TxnRequests);
        Assert.Equal((7, "ü"), (sent.Compares.Single().Number, Text(((PutRequest)sent.Success.Single()).Value)));
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);
}
