using System.Text.Json.Nodes;
using HarmonyDB.RemoteAccess;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.RemoteAccess;

/// <summary>
/// A node without data and its members may run this build and the last release. That release's
/// <c>remote-calls.txt</c> under <c>tests/Fixtures</c> records what it sends and receives. This build may add to that,
/// but change nothing.
/// </summary>
public sealed class RemoteContractTests
{
    [Fact]
    public void CallsNumbersAndExceptions_OfTheLastRelease_AreUnchanged()
    {
        string[] facts = [.. ReadReleased().Where(line => !IsSample(line))];

        Assert.NotEmpty(facts);
        Assert.Empty(facts.Except(RemoteContract.Facts()));
    }

    [Fact]
    public void RequestsAndResponses_OfTheLastRelease_AreReadAndSentWithoutLoss()
    {
        string[][] samples = [.. ReadReleased().Where(IsSample).Select(line => line.Split(' ', 3))];

        Assert.NotEmpty(samples);
        foreach (string[] sample in samples)
        {
            (string part, string name, string json) = (sample[0], sample[1], sample[2]);
            RemoteMethod? method = RemoteMethods.Find(name);
            Assert.True(method is not null, $"The call {name} is gone.");
            string resent = RemoteContract.Resend(RemoteContract.TypeOf(method, part), json);
            Assert.True(
                Contains(JsonNode.Parse(resent), JsonNode.Parse(json)),
                $"The {part} of {name}\n{json}\nis now\n{resent}");
        }
    }

    // With HARMONY_REMOTE_CALLS=FILE it also writes the file of a new release.
    [Fact]
    public void Contract_OfThisBuild_CanBeRecorded()
    {
        string[] lines = [.. RemoteContract.Facts(), .. RemoteContract.Samples()];

        Assert.Contains(lines, line => line.StartsWith("request Range {", StringComparison.Ordinal));
        if (Environment.GetEnvironmentVariable("HARMONY_REMOTE_CALLS") is { Length: > 0 } path)
        {
            File.WriteAllLines(path, lines);
        }
    }

    private static bool IsSample(string line) => line.Split(' ')[0] is "request" or "response";

    private static string[] ReadReleased()
    {
        string name = Path.Combine(Release.Last.Name, "remote-calls.txt");
        using var reader = new StreamReader(typeof(RemoteContractTests).Assembly.GetManifestResourceStream(name)!);
        return reader.ReadToEnd().Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries);
    }

    // Equal, except that objects may have more members.
    private static bool Contains(JsonNode? actual, JsonNode? expected) => (actual, expected) switch
    {
        (JsonObject a, JsonObject e) => e.All(member => Contains(a[member.Key], member.Value)),
        (JsonArray a, JsonArray e) => a.Count == e.Count && a.Zip(e, Contains).All(same => same),
        _ => JsonNode.DeepEquals(actual, expected),
    };
}
