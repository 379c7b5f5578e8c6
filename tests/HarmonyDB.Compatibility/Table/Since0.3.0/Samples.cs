namespace HarmonyDB.Compatibility;

/// <summary>Values that several kinds of rows use.</summary>
internal static class Samples
{
    public static readonly Book Emma = new("Emma", 474);
    public static readonly Guid Card = new("11111111-2222-3333-4444-5555555555ab");
    public static readonly DateTime Opening = new(2025, 11, 30, 22, 15, 0, 250, DateTimeKind.Utc);
    public static readonly DateTime LocalOpening = Opening.ToLocalTime();
    public static readonly DateTimeOffset OpeningAbroad = new DateTimeOffset(Opening).ToOffset(TimeSpan.FromHours(-3));

    /// <summary>Ends in the first half of a surrogate pair.</summary>
    public static readonly string CutText = "Read \U0001F4DA"[..6];

    public static Holder<T> Held<T>(T content) => new(content);

    public static T After<T>(T value, Action<T> use)
    {
        use(value);
        return value;
    }
}
