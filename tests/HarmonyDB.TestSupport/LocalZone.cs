namespace HarmonyDB.Testing;

/// <summary>Changes the time zone of the whole process until it is disposed. Its test must run alone.</summary>
public sealed class LocalZone : IDisposable
{
    private readonly string? _before = Environment.GetEnvironmentVariable("TZ");

    public LocalZone(string name) => Use(name);

    public void Use(string? name)
    {
        Environment.SetEnvironmentVariable("TZ", name ?? _before);
        TimeZoneInfo.ClearCachedData();
    }

    public void Dispose() => Use(null);
}
