using System.Globalization;
using System.Net;
using System.Text;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Configuration;

/// <summary>Reads typed settings and collects every problem, so that an operator sees all of them at once.</summary>
internal sealed class SettingsReader
{
    private const string Size = "a size such as 4096, 512KiB, 1.5GiB (powers of 1024) or 64MB (of 1000)";

    private const int NameBytesMaximum = 64;

    private readonly Config _config;

    public SettingsReader(Config config)
    {
        _config = config;
    }

    public List<string> Problems { get; } = [];

    /// <summary>Values that are accepted, but may not mean what their author thinks.</summary>
    public List<string> Warnings { get; } = [];

    /// <summary>The application's changes to <c>harmony.archive</c>; null if it adds no archive in code.</summary>
    public Func<Archive.ArchiveOptions, Archive.ArchiveOptions>? ConfigureArchive { get; init; }

    /// <summary>The ActorSystem's TLS from code; null if it has none, or if there is no system yet.</summary>
    public Akka.Remote.Transport.DotNetty.DotNettySslSetup? SslSetup { get; init; }

    /// <summary>Whether the ActorSystem is known to listen for peers.</summary>
    public bool HasRemoting { get; init; }

    /// <summary>Whether remoting uses certificates.</summary>
    public bool UsesPeerTls => Switch(
        $"{HarmonyConfig.Tcp}.enable-ssl",
        otherwise: HasPeerPemFiles || Text($"{HarmonyConfig.Tcp}.ssl.certificate.path").Length > 0);

    /// <summary>Whether peer TLS is configured in <c>harmony.peer.tls</c> rather than in Akka.NET's section.</summary>
    public bool HasPeerPemFiles => Text("harmony.peer.tls.cert-file").Length > 0;

    /// <summary>Whether a cluster key is set, be it a valid one or not.</summary>
    public bool HasClusterKey => Texts(ClusterKey.Setting).Length > 0;

    /// <summary>The type name of remoting's transport, without its assembly; empty if it is not set yet.</summary>
    public string TransportClass => Text($"{HarmonyConfig.Tcp}.transport-class").Split(',')[0].Trim();

    /// <summary>Whether a name fits a data directory's identity file.</summary>
    public static bool FitsAsName(string name) => Encoding.UTF8.GetByteCount(name) <= NameBytesMaximum;

    /// <summary>The text of a single value; empty if it is missing or <c>null</c>.</summary>
    public string Text(string path) => TextOf(path) ?? "";

    /// <summary>The keys of a section, in all fallbacks; none if it is missing or a value.</summary>
    public IEnumerable<string> Keys(string path)
    {
        var keys = new HashSet<string>();
        for (Config? layer = _config; layer is not null; layer = layer.Fallback)
        {
            keys.UnionWith(layer.GetValue(path)?.GetObject()?.Items.Keys.AsEnumerable() ?? []);
        }

        return keys;
    }

    /// <summary>A file or directory name as written; empty if it is missing or rejected.</summary>
    public string FilePath(string path)
    {
        string text = Text(path);
        string? problem = text switch
        {
            _ when text.Any(char.IsControl) => @"has control characters. Write a backslash as \\, or use /",
            ['~' or '$' or '%', ..] => "is not expanded as in a shell. Write the full path, or ${HOME}\"/data\"; "
                + $"for a name that does begin with {text[0]}, write \"./{text}\"",
            ['\'' or '"' or '‘' or '“', ..] => "begins with a quotation mark. HOCON has only double quotes, and an "
                + "environment variable needs none; for a name that does begin with one, put ./ before it",
            _ => null,
        };
        if (problem is not null)
        {
            Problems.Add($"{path} is \"{text}\", which {problem}.");
            return "";
        }

        if (text.Contains("${", StringComparison.Ordinal))
        {
            Warnings.Add($"{path} is \"{text}\", taken literally: HOCON substitutes only outside quotes.");
        }

        return text;
    }

    public bool Switch(string path, bool otherwise = false) =>
        Parse(path, SettingValues.ParseSwitch, "on or off (or true, false, yes, no)") ?? otherwise;

    public bool IsOff(string path) => SettingValues.ParseSwitch(Text(path)) == false;

    public int Number(string path, int minimum, int maximum) => (int)InRange(
        path,
        Parse<long>(
            path,
            text => long.TryParse(text, NumberStyles.Integer, CultureInfo.InvariantCulture, out long n) ? n : null,
            $"a whole number from {minimum} to {maximum}"),
        minimum,
        maximum,
        number => $"{number}");

    public long Bytes(string path, long minimum, long maximum, string expected = Size) =>
        InRange(path, Parse(path, SettingValues.ParseBytes, expected), minimum, maximum, FormatBytes);

    /// <summary>A size; null for <c>auto</c>.</summary>
    public long? BytesOrAuto(string path, long minimum, long maximum) =>
        Text(path).Equals("auto", StringComparison.OrdinalIgnoreCase)
            ? null
            : Bytes(path, minimum, maximum, $"auto, or {Size}");

    /// <summary>A size of memory. <c>auto</c> is the usual one, but at most a share of the memory budget.</summary>
    public long Memory(string path, long minimum, long maximum, long usual, double share) =>
        BytesOrAuto(path, minimum, maximum) ?? Math.Clamp((long)(Budgets.Process.MaxBytes * share), minimum, usual);

    /// <summary>A duration. <c>auto</c> is the given one, within the range.</summary>
    public TimeSpan DurationOrAuto(string path, TimeSpan minimum, TimeSpan maximum, TimeSpan auto) =>
        Text(path).Equals("auto", StringComparison.OrdinalIgnoreCase)
            ? TimeSpan.FromTicks(Math.Clamp(auto.Ticks, minimum.Ticks, maximum.Ticks))
            : Duration(path, minimum, maximum);

    public TimeSpan Duration(string path, TimeSpan minimum, TimeSpan maximum)
    {
        long? ticks = Parse(path, SettingValues.ParseTicks, "a duration such as 250ms, 1.5s, 5m, 1h30m or 7d");
        if (ticks is not null && SettingValues.IsBareNumber(Text(path)))
        {
            Warnings.Add($"{path} = {Text(path)} has no unit and is read as milliseconds. Add one: ms, s, m, h or d.");
        }

        return TimeSpan.FromTicks(InRange(path, ticks, minimum.Ticks, maximum.Ticks, FormatTicks));
    }

    /// <summary>A duration, or null for <c>off</c>.</summary>
    public TimeSpan? DurationOrOff(string path, TimeSpan minimum, TimeSpan maximum) =>
        IsOff(path) ? null : Duration(path, minimum, maximum);

    /// <summary>A <c>host:port</c> pair, checked but not resolved; null if it is rejected.</summary>
    public DnsEndPoint? Endpoint(string path, string text)
    {
        DnsEndPoint? endpoint = PeerAddress.Parse(PeerAddress.Normalize(text));
        if (endpoint is null)
        {
            Problems.Add($"{path} is \"{text}\"; it must be host:port, such as \"127.0.0.1:4053\" or \"[::1]:4053\".");
        }

        return endpoint;
    }

    /// <summary>A list of texts; one text stands for a list of one.</summary>
    public string[] Texts(string path) => Texts(path, _config.GetValue(path));

    /// <summary>A list of host names, without scheme or port.</summary>
    public string[] HostNames(string path)
    {
        string[] names = Texts(path);
        Problems.AddRange(names.Where(name => Uri.CheckHostName(name) == UriHostNameType.Unknown)
            .Select(name => $"{path} has \"{name}\"; it must be a host name such as \"db.example.com\"."));
        return names;
    }

    /// <summary>A list of URLs for clients.</summary>
    public string[] ClientUrls(string path) => ClientUrls(path, _config.GetValue(path));

    /// <summary>The members of the configured list. An invalid one is reported with its position.</summary>
    public IReadOnlyList<MemberSettings> Members(string path)
    {
        var members = new List<MemberSettings>();
        Read(path, () => AddMembers(path, members), false);
        return members;
    }

    private bool AddMembers(string path, List<MemberSettings> members)
    {
        if (_config.GetValue(path) is not { } value || value.IsString() || value.IsObject())
        {
            throw new FormatException("It must be a list.");
        }

        foreach (HoconValue item in value.GetArray())
        {
            string place = $"{path}[{members.Count}]";
            Dictionary<string, HoconValue> fields = item.IsObject()
                ? item.GetObject().Items
                : throw new FormatException("A member must have name, raft-address and client-urls.");
            foreach (string key in fields.Keys.Except(["name", "raft-address", "client-urls"]))
            {
                Problems.Add($"{place}.{key} is not a setting; a member has name, raft-address and client-urls.");
            }

            string name = fields.GetValueOrDefault("name")?.GetString() ?? "";
            string address = fields.GetValueOrDefault("raft-address")?.GetString() ?? "";
            string[] urls = ClientUrls($"{place}.client-urls", fields.GetValueOrDefault("client-urls"));
            if (Encoding.UTF8.GetByteCount(name) is 0 or > NameBytesMaximum || name.Any(char.IsControl))
            {
                Problems.Add(
                    $"{place}.name is \"{name}\"; it must have 1 to {NameBytesMaximum} bytes of UTF-8 and no "
                    + $"control characters.");
            }

            if (Endpoint($"{place}.raft-address", address) is not null && !PeerAddress.IsReachable(address))
            {
                Problems.Add(
                    $"{place}.raft-address is \"{address}\"; it must be an address that peers can "
                    + $"reach this member at.");
            }

            members.Add(new MemberSettings(name, PeerAddress.Normalize(address), urls));
        }

        return true;
    }

    /// <summary>Whether peers could reach a member at this <c>host:port</c>.</summary>
    internal static bool IsPeerAddress(string text) => PeerAddress.IsReachable(text);

    /// <summary>Whether this URL can be advertised to clients.</summary>
    internal static bool IsClientUrl(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && url.Scheme is "http" or "https";

    private static bool IsList(HoconValue value) => value.Values.Exists(element => element.IsArray());

    private string[] ClientUrls(string path, HoconValue? value)
    {
        string[] urls = Texts(path, value);
        Problems.AddRange(urls.Where(url => !IsClientUrl(url))
            .Select(url => $"{path} has \"{url}\"; it must be a URL such as \"http://127.0.0.1:2379\"."));
        return urls;
    }

    private string[] Texts(string path, HoconValue? value)
    {
        if (value?.IsObject() == true)
        {
            Problems.Add($"{path} must be a list, not a section.");
        }

        return value is null ? []
            : Secrets.Reveal(value) is { Length: > 0 } single ? [single]
            : [.. value.GetArray().Select(item => Secrets.Reveal(item) ?? "")];
    }

    // Null if it is missing, or is no single value.
    private string? TextOf(string path)
    {
        if (_config.GetValue(path) is not { } value)
        {
            return null;
        }

        if (value.IsObject() || IsList(value))
        {
            Problems.Add($"{path} must be one value, not a section or a list.");
            return null;
        }

        return Secrets.Reveal(value) ?? "";
    }

    private T? Parse<T>(string path, Func<string, T?> parse, string forms)
        where T : struct
    {
        string? text = TextOf(path);
        T? value = text is null ? null : parse(text);
        if (text is not null && value is null)
        {
            Problems.Add($"{path} is \"{text}\"; it must be {forms}.");
        }

        return value;
    }

    private T Read<T>(string path, Func<T> read, T instead)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            Problems.Add($"{path} cannot be read: {e.Message}");
            return instead;
        }
    }

    private long InRange(string path, long? value, long minimum, long maximum, Func<long, string> format)
    {
        // Values too large to represent saturate at long.MaxValue.
        if (value >= minimum && value <= Math.Min(maximum, long.MaxValue - 1))
        {
            return value.Value;
        }

        if (value is { } wrong)
        {
            string text = Text(path);
            string given = text == format(wrong) || wrong == long.MaxValue ? text : $"{text} ({format(wrong)})";
            Problems.Add($"{path} is {given}; it must be from {format(minimum)} to {format(maximum)}.");
        }

        return minimum;
    }

    private static string FormatTicks(long ticks) => TimeSpan.FromTicks(ticks) switch
    {
        { TotalDays: >= 1 } time when ticks % TimeSpan.TicksPerDay == 0 => $"{time.TotalDays}d",
        { TotalHours: >= 1 } time when ticks % TimeSpan.TicksPerHour == 0 => $"{time.TotalHours}h",
        { TotalMinutes: >= 1 } time when ticks % TimeSpan.TicksPerMinute == 0 => $"{time.TotalMinutes}m",
        { TotalSeconds: >= 1 } time when ticks % TimeSpan.TicksPerSecond == 0 => $"{time.TotalSeconds}s",
        var time => FormattableString.Invariant($"{time.TotalMilliseconds}ms"),
    };

    private static string FormatBytes(long bytes) => bytes switch
    {
        >= 1 << 30 when bytes % (1 << 30) == 0 => $"{bytes >> 30}GiB",
        >= 1 << 20 when bytes % (1 << 20) == 0 => $"{bytes >> 20}MiB",
        >= 1 << 10 when bytes % (1 << 10) == 0 => $"{bytes >> 10}KiB",
        _ => $"{bytes}B",
    };
}
