using HarmonyDB.Configuration;
using Xunit;

namespace HarmonyDB.Tests.Configuration;

public sealed class HoconParserTests
{
    public static TheoryData<string, string> OverTheLimits => new()
    {
        { "brackets", "deeper than 200" },
        { "braces", "deeper than 200" },
        { "dots", "deeper than 200" },
        { "dots and braces", "deeper than 200" },
        { "depth by substitution", "deeper than 200" },
        { "chain", "More than 200 substitutions" },
        { "appends", "More than 200 substitutions" },
        { "strings", "too large after substitution" },
        { "lists", "too large after substitution" },
        { "nested lists", "too large after substitution" },
        { "objects", "too large after substitution" },
        { "merges", "too large after substitution" },
        { "many keys", "too large after substitution" },
    };

    [Theory]
    [InlineData("", "")]
    [InlineData("{ a : 1 }", "a=1")]
    [InlineData("a { b { c = x } }, a.b.d = y", "a={b={c=x,d=y}}")]
    [InlineData("a = 1 # comment\nb = 2 // another", "a=1,b=2")]
    [InlineData("a = some  words here  ", "a=some  words here")]
    [InlineData("a = \"q \\\"x\\\"\\n\\u0041\\u0001\"", "a=q \"x\"\nA\u0001")]
    [InlineData("a = \"\"\"raw \"x\" \\n\"\"\"\"", "a=raw \"x\" \\n\"")]
    [InlineData("a = \"http://x\" # c", "a=http://x")]
    [InlineData("\"a.b\" = 1, c.\"\" = 2, d e = 3, 1.5 = 4", "1={5=4},a.b=1,c={=2},d e=3")]
    [InlineData("{\n\"a\"\n:\n1\n,\nb\n{ c = null }\n}", "a=1,b={c=null}")]
    [InlineData("\uFEFFa\u00A0=\u2007b\u00A0\r\nc = 1\r\n", "a=b,c=1")]
    [InlineData("include = 1, includes = 2, a.include = 3", "a={include=3},include=1,includes=2")]
    [InlineData("a = [\n 1\n 2, # two\n 3,\n], b = [], c = [1 2]", "a=[1,2,3],b=[],c=[1 2]")]
    [InlineData("a = it's", "a=it's")]
    public void Parse_Syntax_IsRead(string text, string expected) => AssertRead(text, expected);

    [Theory]
    [InlineData("a = 1, a = 2", "a=2")]
    [InlineData("a { x = 1 }, a = null, a { y = 2 }", "a={y=2}")]
    [InlineData("a { b.x = 1 }, a { b = null, b.y = 2 }", "a={b={y=2}}")]
    [InlineData("a = x, b = ${a}y ${a}", "a=x,b=xy x")]
    [InlineData("a = 1, a = ${a}2, a = ${a}3", "a=123")]
    [InlineData("b { x = 1 }, a = ${b} { y = 2 }, a.x = 3", "a={x=3,y=2},b={x=1}")]
    [InlineData("a = old, a = ${?none}, b = ${?none}, c = [${?none}], d = ${?d}x", "a=old,c=[],d=x")]
    [InlineData("a = ${none}, a = 1", "a=1")]
    [InlineData("a { b = ${a.c}, c = 5 }, a.c = 6", "a={b=6,c=6}")]
    [InlineData("a { x = ${b.y}, y = 1 }, b { x = ${a.y}, y = 2 }", "a={x=2,y=1},b={x=1,y=2}")]
    [InlineData("a { b { c = 1 } }, a = ${a.b}, a { b = 2 }", "a={b=2,c=1}")]
    [InlineData("a = [1] [2], a += 3, b += 4, b += 5", "a=[1,2,3],b=[4,5]")]
    [InlineData("a { l = [9] }, a { l = [0], l += 1 }", "a={l=[0,1]}")]
    [InlineData("a = ${b} { l += 2 }, b { l = [0], l += 1 }", "a={l=[0,1,2]},b={l=[0,1]}")]
    [InlineData("a = [{ l = [0], l += 1 }]", "a=[{l=[0,1]}]")]
    [InlineData("b = 1, b { y = 2 }, a { x = 1 }, a = ${b}", "a={x=1,y=2},b={y=2}")]
    public void Parse_RepeatedKeysAndSubstitutions_AreResolved(string text, string expected) =>
        AssertRead(text, expected);

    [Theory]
    [InlineData("a = 1\nb = {\n  c = [1, 2", "The text ends where ']' was expected (line 3, column 12)")]
    [InlineData("a = 1\nb", "missing after the key 'b' (line 2, column 1)")]
    [InlineData("a = \"open", "the closing '\"'")]
    [InlineData("a = {x = 1} [2]", "cannot be joined")]
    [InlineData("a = 1\n\n}", "'}' where a key was expected (line 3")]
    [InlineData("a = [1,,2]", "',' where a value was expected")]
    [InlineData("a..b = 1", "'.' where a key was expected")]
    [InlineData("a = [::1]:2379", "A value with ':' must be in double quotes")]
    [InlineData("a = 'data'", "HOCON has only double quotes")]
    [InlineData("a = “data”", "HOCON has only double quotes")]
    [InlineData("a = \"C:\\data\"", "write a backslash as")]
    [InlineData("a = M\uFFFDller", "not UTF-8")]
    [InlineData("a = \"M\uFFFDller\"", "not UTF-8")]
    [InlineData("a\0 \0=\01\0", "not UTF-8")]
    [InlineData("a = \u001b[0m", "U+001B")]
    [InlineData("a = ${b}, b = ${a}", "depends on itself")]
    [InlineData("\na { b = ${a} }", "${a} contains itself (line 2, column 9)")]
    [InlineData("a = [1], a = [${a}]", "${a} contains itself")]
    [InlineData("a.x = ${b} { c = 1 }, b.y = ${a}", "${b} contains itself")]
    [InlineData("include \"other.conf\"", "Only a file can include")]
    [InlineData("include url(\"x\")", "not supported")]
    [InlineData("include classpath(\"x\")", "not supported")]
    [InlineData("include \"http://localhost/x\"", "does not name a file")]
    public void Parse_Malformed_SaysWhatAndWhere(string text, string message) => AssertRejected(text, message);

    [Theory]
    [MemberData(nameof(OverTheLimits))]
    [Trait("Speed", "Slow")]
    public void Parse_OverALimit_IsRejected(string kind, string message)
    {
        static string Lines(int count, Func<int, string> line) =>
            string.Join('\n', Enumerable.Range(0, count).Select(line));

        // Each a{i} is made of two copies of the one before.
        static string Doubling(string first, string next) =>
            $"a0 = {first}\n" + Lines(64, i => $"a{i + 1} = {next.Replace("@", $"${{a{i}}}")}");

        AssertRejected(
            kind switch
            {
                "brackets" => "a = " + new string('[', 100_000),
                "braces" => Lines(100_000, _ => "a {"),
                "dots" => string.Join('.', Enumerable.Repeat('a', 100_000)) + " = 1",
                "dots and braces" => Lines(150, _ => "a.a.a {"),
                "depth by substitution" => "a0 = 1\n" + Lines(300, i => $"a{i + 1} = [${{a{i}}}]"),
                "chain" => Lines(20_000, i => $"a{i} = ${{a{i + 1}}}"),
                "appends" => Lines(20_000, _ => "a += 1"),
                "strings" => Doubling("x", "@@"),
                "lists" => Doubling("[1]", "@ @"),
                "nested lists" => Doubling("[]", "[@, @]"),
                "objects" => Doubling("{}", "{ x = @, y = @ }"),
                "merges" => $"a {{ {Lines(5000, i => $"k{i} = 1")} }}\n" + Lines(5000, _ => "b = ${a}"),
                _ => Lines(150_000, i => $"k{i} = 1"),
            },
            message);
    }

    [Fact]
    public void Parse_ManyKeysInOneSection_AreWithinTheLimits()
    {
        string text = string.Join('\n', Enumerable.Range(0, 10_000).Select(i => $"a.b.k{i} = {i}"));

        Assert.Equal(9999, HarmonyConfig.Parse(text).GetInt("a.b.k9999"));
    }

    [Fact]
    public void Parse_SubstitutionNotInTheText_ComesFromTheEnvironment()
    {
        const string Name = "HARMONY_TEST_PARSE_SUBSTITUTION";
        Environment.SetEnvironmentVariable(Name, "\"x\" ${y}");

        AssertRead($"a = ${{{Name}}}", "a=\"x\" ${y}");
    }

    private static void AssertRead(string text, string expected) =>
        Assert.Equal(expected, HoconTree.Print(HarmonyConfig.Parse(text)));

    private static void AssertRejected(string text, string message) => Assert.Contains(
        message,
        Assert.Throws<ConfigurationProblemException>(() => HarmonyConfig.Parse(text)).Message,
        StringComparison.Ordinal);
}
