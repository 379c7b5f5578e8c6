using System.Globalization;
using System.Reflection;
using HarmonyDB.Configuration;
using Microsoft.Extensions.Configuration;

namespace HarmonyDB.Hosting;

/// <summary>A configuration section whose keys are the properties of <see cref="HarmonyDbOptions"/>.</summary>
internal static class OptionsSection
{
    /// <summary>The section's default name.</summary>
    public const string Name = "Harmony";

    private static readonly Dictionary<string, PropertyInfo> Options = typeof(HarmonyDbOptions).GetProperties()
        .ToDictionary(option => option.Name, StringComparer.OrdinalIgnoreCase);

    // An unset variable of a template gives an empty value. For other options that could start another database.
    private static readonly string[] MayBeEmpty =
    [
        nameof(HarmonyDbOptions.Temporary), nameof(HarmonyDbOptions.Zone), nameof(HarmonyDbOptions.ClusterId),
        nameof(HarmonyDbOptions.Hocon), nameof(HarmonyDbOptions.StopDeadline), nameof(HarmonyDbOptions.LeaseReads),
    ];

    /// <summary>The keys that the section can have.</summary>
    public static IEnumerable<string> Keys => Options.Keys;

    /// <summary>Reads the options, and adds a problem for each bad value.</summary>
    public static HarmonyDbOptions Read(IConfigurationSection section, List<string> problems)
    {
        var options = new HarmonyDbOptions();
        foreach (PropertyInfo option in Options.Values)
        {
            IConfigurationSection key = section.GetSection(option.Name);
            if (Parse(key, option) is { } value)
            {
                option.SetValue(options, value);
            }
            else if (key.Value is [_, ..])
            {
                problems.Add($"{key.Path} is \"{key.Value}\"; it must be {Describe(TypeOf(option))}.");
            }
            else if (key.Value is "" && !MayBeEmpty.Contains(option.Name))
            {
                problems.Add($"{key.Path} is empty. Give it a value, or remove the key or its environment variable.");
            }
        }

        return options;
    }

    /// <summary>The option that a key names; null if it names none.</summary>
    public static PropertyInfo? OptionOf(IConfigurationSection key) => Options.GetValueOrDefault(key.Key);

    /// <summary>Whether a key names an option, which has its value. The application may have copied it.</summary>
    public static bool IsInForce(IConfigurationSection key, HarmonyDbOptions options) =>
        OptionOf(key) is { } option && Parse(key, option) is { } value && AreEqual(value, option.GetValue(options));

    /// <summary>Whether a key's option has neither the key's value nor its default.</summary>
    public static bool IsOverridden(IConfigurationSection key, PropertyInfo option, HarmonyDbOptions options) =>
        !IsInForce(key, options) && !AreEqual(option.GetValue(new HarmonyDbOptions()), option.GetValue(options));

    /// <summary>A key's value; null if it is missing or bad.</summary>
    public static object? Parse(IConfigurationSection key, PropertyInfo option)
    {
        Type type = TypeOf(option);
        if (type == typeof(IReadOnlyList<string>))
        {
            return key.Value is [_, ..]
                ? key.Value.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
                : [.. key.GetChildren().Select(item => item.Value ?? "")];
        }

        // An empty connection string is reported later, unless Temporary overrides it.
        if (option.Name == nameof(HarmonyDbOptions.ConnectionString))
        {
            return key.Value;
        }

        if (key.Value is not [_, ..] text)
        {
            return null;
        }

        if (type == typeof(string))
        {
            return text;
        }

        if (type == typeof(bool))
        {
            return SettingValues.ParseSwitch(text);
        }

        if (type == typeof(int))
        {
            return int.TryParse(text, CultureInfo.InvariantCulture, out int number) ? number : null;
        }

        if (type == typeof(TimeSpan))
        {
            return ParseDuration(text);
        }

        if (Enum.TryParse(type, text.Replace("-", ""), ignoreCase: true, out object? named))
        {
            return named;
        }

        return null;
    }

    private static bool AreEqual(object? left, object? right) =>
        (left, right) is (IReadOnlyList<string> first, IReadOnlyList<string> second)
            ? first.SequenceEqual(second)
            : Equals(left, right);

    // .NET reads a bare number as days, and HOCON as milliseconds.
    private static TimeSpan? ParseDuration(string text)
    {
        long? ticks = SettingValues.IsBareNumber(text) ? null
            : TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out TimeSpan parsed) ? parsed.Ticks
            : SettingValues.ParseTicks(text);
        return ticks is >= 0 and <= TimeSpan.TicksPerDay ? new TimeSpan(ticks.Value) : null;
    }

    private static Type TypeOf(PropertyInfo option) =>
        Nullable.GetUnderlyingType(option.PropertyType) ?? option.PropertyType;

    private static string Describe(Type type)
    {
        if (type.IsEnum)
        {
            return string.Join(" or ", Enum.GetNames(type));
        }

        if (type == typeof(bool))
        {
            return "true or false";
        }

        if (type == typeof(TimeSpan))
        {
            return "a duration of up to a day, such as 5s or 00:00:05";
        }

        return "a whole number";
    }
}
