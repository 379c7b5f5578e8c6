using System.Security.Cryptography;
using System.Text;

namespace HarmonyDB.Configuration;

/// <summary><c>harmony.peer.cluster-key</c>: the secret that makes a node a peer. No message quotes it.</summary>
/// <remarks>
/// The setting is a list, so that it can change by rolling restarts. A node identifies itself by the first entry, and
/// accepts peers with any. The entry <c>none</c> stands for clear text.
/// </remarks>
internal sealed class ClusterKey
{
    public const string Setting = "harmony.peer.cluster-key";

    public const string HowToMake = "\"harmony new-cluster-key\" or \"openssl rand -base64 32\" prints one";

    private const string None = "none";
    private const int KeyBytes = 32;
    private const int MaxEntries = 4;

    // A random key has about 30, and fewer than this with a probability below 1e-13.
    private const int MinDistinctBytes = 16;

    private readonly string[] _entries;

    private ClusterKey(string[] entries)
    {
        _entries = entries;
    }

    /// <summary>The keys, without <c>none</c>; at least one.</summary>
    public IEnumerable<byte[]> Keys => _entries.Where(entry => entry != None).Select(Convert.FromBase64String);

    /// <summary>Whether peers may connect in clear text.</summary>
    public bool AcceptsClearText => _entries.Contains(None);

    /// <summary>Whether this node connects in clear text.</summary>
    public bool SendsClearText => _entries[0] == None;

    /// <summary>Generates a key.</summary>
    public static string New()
    {
        string key = Convert.ToBase64String(RandomNumberGenerator.GetBytes(KeyBytes));
        return IsStrong(key) ? key : New();
    }

    /// <summary>Reads the setting; null if it is not set, or the reader has got a problem.</summary>
    public static ClusterKey? From(SettingsReader reader)
    {
        string[] entries = [.. reader.Texts(Setting).SelectMany(t => t.Split(',', StringSplitOptions.TrimEntries))];
        if (entries is [])
        {
            return null;
        }

        if (FindProblem(entries, reader) is { } problem)
        {
            reader.Problems.Add($"{Setting} (ClusterKey) {problem}.");
            return null;
        }

        return new ClusterKey(entries);
    }

    /// <summary>Whether another setting has the same entries, in the same order.</summary>
    public bool IsSameAs(ClusterKey? other) => other is not null && _entries.SequenceEqual(other._entries);

    private static string? FindProblem(string[] entries, SettingsReader reader)
    {
        if (entries.Length > MaxEntries)
        {
            return $"has {entries.Length} entries; it may have {MaxEntries}";
        }

        if (entries.All(entry => entry == None))
        {
            return $"has no key. Add one after a comma; {HowToMake}";
        }

        if (Array.FindIndex(entries, entry => entry != None && !IsStrong(entry)) is >= 0 and int weak)
        {
            return $"has a weak or malformed key at position {weak + 1}. A key is {KeyBytes} random bytes in base64, "
                + $"never a passphrase; {HowToMake}";
        }

        if (reader.UsesPeerTls)
        {
            return $"is set, and so are certificates in {PeerTlsSettings.Section} or {HarmonyConfig.Tcp}. Remove one "
                + "of the two";
        }

        if (reader.Texts("akka.cluster.seed-nodes").Any(s => s.StartsWith("akka.ssl.", StringComparison.Ordinal)))
        {
            return "leaves Akka addresses as they are. Begin those in akka.cluster.seed-nodes with akka.tcp://";
        }

        return null;
    }

    // Whoever reaches the port gets a public key, and can test guesses against it without a limit.
    private static bool IsStrong(string text)
    {
        byte[] key = new byte[KeyBytes];
        return Convert.TryFromBase64String(text, key, out int length) && length == KeyBytes
            && key.Distinct().Count() >= MinDistinctBytes
            && !Ascii.IsValid(key);
    }
}
