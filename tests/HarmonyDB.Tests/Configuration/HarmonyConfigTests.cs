using System.Text;
using Akka.Configuration;
using HarmonyDB.Configuration;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.Configuration;

public sealed class HarmonyConfigTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Load_File_SaysWhatIsInItAndNoDefaults()
    {
        Config config = HarmonyConfig.Load(_folder.Write("node.conf", "harmony { name = n1 } # and no more"));
        Assert.Equal("n1", config.GetString("harmony.name"));
        Assert.False(config.HasPath("harmony.raft"));
    }

    [Fact]
    public void Load_Include_IsReadRelativeToTheFolderOfTheFile()
    {
        _folder.Write("common/all.conf", "include \"more.conf\"\nraft.heartbeat-interval = 75ms");
        _folder.Write("common/more.conf", "name = n2");
        _folder.Write("more.conf", "name = n3");
        Config config = HarmonyConfig.Load(
            _folder.Write("node.conf", "harmony {\n include \"common/all.conf\"\n data-dir = x\n}"));
        Assert.Equal("n2", config.GetString("harmony.name"));
        Assert.Equal("75ms", config.GetString("harmony.raft.heartbeat-interval"));
        Assert.Equal("x", config.GetString("harmony.data-dir"));
    }

    [Fact]
    public void Load_Substitution_IsLookedUpInTheFileAndThenInTheEnvironment()
    {
        const string Variable = "HARMONY_TEST_LOAD_SUBSTITUTION";
        string path = _folder.Write("node.conf", $$"""
            base = "/var"
            harmony.name = n1
            harmony.name = ${?{{Variable}}}
            harmony.data-dir = ${base}/lib
            """);
        Assert.Equal("n1", HarmonyConfig.Load(path).GetString("harmony.name"));
        Environment.SetEnvironmentVariable(Variable, "n3");
        try
        {
            Config config = HarmonyConfig.Load(path);
            Assert.Equal("n3", config.GetString("harmony.name"));
            Assert.Equal("/var/lib", config.GetString("harmony.data-dir"));
        }
        finally
        {
            Environment.SetEnvironmentVariable(Variable, null);
        }
    }

    [Fact]
    public void Load_MissingFile_IsAProblemThatNamesIt() =>
        AssertProblem(_folder.File("nowhere.conf"), "cannot be read", "nowhere.conf");

    [Fact]
    public void Load_Folder_IsAProblem() => AssertProblem(_folder.FullPath, "cannot be read", _folder.FullPath);

    [Theory]
    [InlineData("include \"missing.conf\"\nharmony.name = n1")]
    [InlineData("include required(file(\"missing.conf\"))")]
    public void Load_MissingInclude_IsAProblem(string text) =>
        AssertProblem(_folder.Write("node.conf", text), "\"missing.conf\" does not exist");

    [Fact]
    public void Load_Include_IsFoundBesideTheIncludingFileAndWithoutExtension()
    {
        _folder.Write("common/all.conf", "include required(\"more\")\ny = ${x}");
        _folder.Write("common/more.conf", "x = 5");

        Config config = HarmonyConfig.Load(_folder.Write("node.conf", "a { include \"common/all.conf\" }"));

        Assert.Equal("a={x=5,y=5}", HoconTree.Print(config));
    }

    [Fact]
    public void Load_ErrorInAnIncludedFile_NamesThatFile()
    {
        _folder.Write("inner.conf", "\n= 1");

        AssertProblem(_folder.Write("node.conf", "include \"inner.conf\""), "inner.conf, line 2");
    }

    [Fact]
    public void Load_IncludesThatMultiply_AreAProblem()
    {
        for (int i = 0; i < 30; i++)
        {
            _folder.Write($"{i}.conf", $"include \"{i + 1}.conf\"\ninclude \"{i + 1}.conf\"");
        }

        _folder.Write("30.conf", "");
        AssertProblem(_folder.File("0.conf"), "More than 100 includes");
    }

    [Fact]
    public void Load_DeviceWithoutEnd_IsAProblem() =>
        AssertProblem("/dev/zero", OperatingSystem.IsWindows() ? "cannot be read" : "larger than");

    [Theory]
    [InlineData("utf-8", "\r\n")]
    [InlineData("utf-16", "\r\n")]
    [InlineData("utf-8", "\r")]
    public void Load_FileWithByteOrderMarkAndOtherLineEnds_IsRead(string encoding, string lineEnd)
    {
        File.WriteAllText(
            _folder.File("node.conf"), $"# c{lineEnd}a = é{lineEnd}b = 2", Encoding.GetEncoding(encoding));

        Assert.Equal("a=é,b=2", HoconTree.Print(HarmonyConfig.Load(_folder.File("node.conf"))));
    }

    [Theory]
    [InlineData("harmony.a=n2", "n2")]
    [InlineData("harmony.a=0.0.0.0:2379", "0.0.0.0:2379")]
    [InlineData("harmony.a=[::1]:2379", "[::1]:2379")]
    [InlineData("harmony.a=[fd00::1]:2379", "[fd00::1]:2379")]
    [InlineData("harmony.a=", "")]
    [InlineData("harmony.a=x=${y} # z", "x=${y} # z")]
    [InlineData("harmony.a=C:\\new \"x\"", "C:\\new \"x\"")]
    [InlineData("harmony.a=[1, 2]", "[1,2]")]
    [InlineData("harmony.a = { b = 1 }", "{b=1}")]
    public void LoadForNode_Override_ReplacesTheValueAfterSubstitution(string setting, string value)
    {
        string path = _folder.Write("node.conf", "harmony { a = old, b = ${harmony.a} }");

        Config config = HarmonyConfig.LoadForNode(path, ["harmony.a=first", setting], Assert.Fail);

        Assert.Equal($"harmony={{a={value},b=old}}", HoconTree.Print(config));
    }

    [Theory]
    [InlineData("", "=x", "not of the form path=value")]
    [InlineData("", "a{=1", "not of the form path=value")]
    [InlineData("", "harmony.a=[http://x]", "must be in double quotes")]
    [InlineData("", "data-dir=X", "did you mean harmony.data-dir?")]
    [InlineData("", "harmnoy.name=n2", "did you mean harmony.name?")]
    [InlineData("server.tls { cert-file = a, key-file = b }", null, "did you mean harmony.server.tls?")]
    [InlineData("tls.cert-file = a", null, "did you mean harmony.server.tls.cert-file?")]
    [InlineData("HarmonyDB.server.insecure = off", null, "did you mean harmony.server.insecure?")]
    [InlineData("\"harmony.name\" = n2", null, "did you mean harmony.name?")]
    [InlineData("akka { loglevel = INFO, harmony.name = n2 }", null, "did you mean harmony.name?")]
    public void LoadForNode_SettingThatWouldBeIgnored_IsAProblem(string text, string? setting, string message)
    {
        string path = _folder.Write("node.conf", text);

        Assert.Contains(
            message,
            Assert.Throws<ConfigurationProblemException>(
                () => HarmonyConfig.LoadForNode(path, setting is null ? [] : [setting], Assert.Fail)).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void LoadForNode_KeysOutside_AreVariablesOrGetAWarning()
    {
        var warnings = new List<string>();
        string path = _folder.Write("node.conf", """
            name = n1, server.listen = "localhost:1", shop.colour = red, akka.loglevel = INFO
            harmony { name = ${name}, server.listen = ${server.listen} }
            """);

        Assert.Equal("n1", HarmonyConfig.LoadForNode(path, [], warnings.Add).GetString("harmony.name"));
        Assert.StartsWith("shop.colour is outside", Assert.Single(warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void Load_FileThatIncludesItself_IsAProblem() =>
        AssertProblem(_folder.Write("node.conf", "include \"node.conf\""), "not valid HOCON");

    [Theory]
    [InlineData("harmony { name = n1")]
    [InlineData("harmony { name = }")]
    [InlineData("= 5")]
    [InlineData("harmony.name = ${missing}")]
    [InlineData("harmony.name = ${harmony.name}")]
    [InlineData("harmony.name = \"n1")]
    [InlineData("include missing.conf")]
    [InlineData("<xml/>")]
    public void Load_TextThatIsNotHocon_IsAProblem(string text) =>
        AssertProblem(_folder.Write("node.conf", text), "not valid HOCON", "node.conf");

    [Fact]
    public void S16_Load_ValuesNestedWithoutEnd_IsAProblem() =>
        AssertProblem(_folder.Write("node.conf", "a = " + new string('[', 100_000)), "not valid HOCON");

    [Fact]
    public void S16_Load_FileTooLarge_IsAProblem() =>
        AssertProblem(_folder.Write("node.conf", new string('#', (1 << 20) + 1)), "larger than 1048576 bytes");

    [Fact]
    public void Reference_AsANodesOwnFile_HasNoUnknownSettings()
    {
        IReadOnlyList<string> problems = Assert.Throws<ConfigurationProblemException>(
            () => NodeSettings.From(ConfigurationFactory.ParseString(HarmonyConfig.ReferenceText))).Problems;
        Assert.DoesNotContain(problems, p => p.Contains("is not a setting", StringComparison.Ordinal));
    }

    [Fact]
    public void ForActorSystem_WithACertificate_TurnsTlsOn_AndChecksNames_UnlessToldOtherwise()
    {
        const string Certificate = "akka.remote.dot-netty.tcp.ssl.certificate.path = n1.pfx\n";
        Assert.Equal((false, true), Tls(""));
        Assert.Equal((true, true), Tls(Certificate));
        Assert.Equal(
            (true, false), Tls(Certificate + "akka.remote.dot-netty.tcp.ssl.validate-certificate-hostname = off"));
        Assert.Equal((false, true), Tls(Certificate + "akka.remote.dot-netty.tcp.enable-ssl = off"));

        static (bool IsOn, bool ChecksNames) Tls(string more)
        {
            Config tcp = HarmonyConfig.ForActorSystem(TestSettings.Parse(more)).GetConfig("akka.remote.dot-netty.tcp")!;
            return (tcp.GetBoolean("enable-ssl"), tcp.GetBoolean("ssl.validate-certificate-hostname"));
        }
    }

    private static void AssertProblem(string path, params string[] parts)
    {
        ConfigurationProblemException exception = Assert.Throws<ConfigurationProblemException>(
            () => HarmonyConfig.Load(path));
        Assert.All(parts, part => Assert.Contains(part, exception.Message, StringComparison.Ordinal));
    }
}
