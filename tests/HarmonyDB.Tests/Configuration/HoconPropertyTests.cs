using Akka.Configuration;
using CsCheck;
using HarmonyDB.Configuration;
using Xunit;

namespace HarmonyDB.Tests.Configuration;

/// <summary>Random documents, the same in every run unless <c>HARMONY_TEST_SEED</c> names another seed.</summary>
[Trait("Speed", "Slow")]
public sealed class HoconPropertyTests
{
    private static readonly string[] Tokens =
    [
        "{", "}", "[", "]", "${", "${?", "${a}", "${harmony}", "${?harmony.name}", "\"", "\"\"\"", "\\", "\\u", "=",
        ":", "+=", ",", ".", "\n", "\r", " ", "#", "//", "include ", "required(", "null", "a", "harmony", "-1", "1e99",
        "99999999999999999999999999999999", "\0", "\ud800", "\u00A0", "'", "~", "%",
    ];

    private static readonly Gen<string> Scalar = Gen.OneOf(
        Gen.Int.Select(number => $"{number}"),
        AnyOf("on", "null", "1.5", "10 ms", "two words", "/var/lib", "a-b_c", "\"\"", "\"\"\"a \"b\" c\"\"\""),
        AnyOf("x", "é", ":", "#", "//", "${a", "{", "]", ",", "\\\\", "\\\"", "\\u0041", "x\\ny", "x y")
            .Array[1, 4].Select(parts => $"\"{string.Concat(parts)}\""));

    private static readonly Gen<string> Assignment = AnyOf(" = ", "=", ": ", " : ");
    private static readonly Gen<string> Separator = AnyOf("\n", ", ", ",\n", "\r\n", " # c\n", "\n// c\n\n");

    [Fact]
    public void Parse_DocumentThatAkkaReadsToo_GivesTheSameValues() => Check(
        Gen.Select(Fields(depth: 3), Gen.Bool, (fields, braced) => braced ? $"{{ {fields} }}" : fields),
        2000,
        text => Assert.Equal(
            HoconTree.Print(ConfigurationFactory.ParseString(text + "\n")),
            HoconTree.Print(HarmonyConfig.Parse(text))));

    [Fact]
    public void Parse_TheReference_GivesWhatAkkaReads() => Assert.Equal(
        HoconTree.Print(ConfigurationFactory.ParseString(HarmonyConfig.ReferenceText)),
        HoconTree.Print(HarmonyConfig.Reference));

    [Fact]
    public void Parse_TangledSubstitutions_AreResolvedOrRejected()
    {
        Gen<string> path = AnyOf("a", "b", "c").Array[1, 2].Select(keys => string.Join('.', keys));
        Gen<string> value = Gen.Select(path, path, Gen.Int[0, 7], (p, q, form) => form switch
        {
            0 => $"= ${{{p}}}",
            1 => $"= ${{?{p}}}",
            2 => $"= ${{?{p}}} ${{?{q}}}",
            3 => $"= [${{?{p}}}]",
            4 => $"= ${{?{p}}} {{ {q} = 1 }}",
            5 => $"{{ {p} = ${{?{q}}} }}",
            6 => "+= 1",
            _ => "= 1",
        });

        Check(
            Gen.Select(path, value, (p, v) => $"{p} {v}").Array[1, 8].Select(lines => string.Join('\n', lines)),
            3000,
            text => AcceptsOrRejects(() => HarmonyConfig.Parse(text)));
    }

    [Fact]
    public void Settings_OfAMutatedFile_AreReadOrRejected()
    {
        string valid = TestSettings.Text + """

            harmony.raft { heartbeat-interval = 50ms, pre-vote = on, max-inflight-bytes = 4MiB }
            harmony.compaction { mode = periodic, retention = 1h30m }
            harmony.server { listen = "127.0.0.1:2379", max-connections = 10, tls.cert-file = ${?NONE} }
            """;
        Gen<string> mutated = Gen.Select(Gen.Int[0, valid.Length], Gen.Int[0, 6], AnyOf([.. Tokens, ""]))
            .Array[1, 3].Select(edits => edits.Aggregate(valid, (text, edit) =>
            {
                (int offset, int removed, string inserted) = edit;
                offset = Math.Min(offset, text.Length);
                return text[..offset] + inserted + text[Math.Min(offset + removed, text.Length)..];
            }));

        Check(mutated, 3000, text => AcceptsOrRejects(() => HarmonyConfig.ForActorSystem(HarmonyConfig.Parse(text))));
    }

    [Fact]
    public void Parse_RandomTokens_AreReadOrRejected() => Check(
        AnyOf(Tokens).Array[0, 12].Select(string.Concat),
        3000,
        text => AcceptsOrRejects(() => HarmonyConfig.Parse(text)));

    // A key's first letter fixes its type: Akka.NET's reader is wrong when a key changes between object and list.
    private static Gen<string> Fields(int depth)
    {
        Gen<string> key = AnyOf("s1", "s-2", "\"s.3\"", "o1.s1", "o2.o1.s1");
        Gen<string> scalar = Gen.Select(key, Assignment, Scalar, (k, sign, value) => k + sign + value);
        Gen<string> field = scalar;
        if (depth > 0)
        {
            Gen<string> inner = Fields(depth - 1).Select(fields => $"{{ {fields} }}");
            field = Gen.OneOf(
                scalar,
                Gen.Select(AnyOf("o1 ", "o2 = ", "o1.o2: "), inner, (start, value) => start + value),
                Gen.Select(Assignment, Separated(Gen.OneOf(Scalar, inner)), (sign, items) => $"l{sign}[{items}]"));
        }

        // It also fails at a comma after "key { }".
        return Separated(field).Select(fields => fields.Replace("},", "}\n"));
    }

    private static Gen<string> AnyOf(params string[] texts) => Gen.Int[0, texts.Length - 1].Select(i => texts[i]);

    private static Gen<string> Separated(Gen<string> element) => Gen.Select(Separator, element).Array[0, 4]
        .Select(pairs => string.Concat(pairs.Select((pair, i) => i == 0 ? pair.Item2 : pair.Item1 + pair.Item2)));

    private static void AcceptsOrRejects(Func<Config> read)
    {
        if (Record.Exception(read) is { } exception)
        {
            Assert.True(exception is ConfigurationProblemException, exception.ToString());
        }
    }

    // Gen.Sample seeds only its first iteration, so the generator is driven here. A hang fails the test.
    private static void Check(Gen<string> texts, int count, Action<string> assert)
    {
        ulong seed = ulong.TryParse(Environment.GetEnvironmentVariable("HARMONY_TEST_SEED"), out ulong s) ? s : 1;
        var random = new PCG(1, seed);
        string text = "";
        Task run = Task.Run(() =>
        {
            for (int i = 0; i < count; i++)
            {
                assert(text = texts.Generate(random, null, out _));
            }
        });
        Exception? failure = Record.Exception(() => run.WaitAsync(TimeSpan.FromMinutes(1)).GetAwaiter().GetResult());
        Assert.True(failure is null, $"Seed {seed}, input:\n{text}\n{failure}");
    }
}
