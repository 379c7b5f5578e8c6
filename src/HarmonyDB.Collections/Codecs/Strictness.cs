using System.Collections.Concurrent;
using System.Runtime.CompilerServices;

namespace HarmonyDB.Collections;

/// <summary>Refuses a questionable use, or accepts it with one warning. Thread-safe.</summary>
/// <param name="IsStrict">Whether it is refused.</param>
/// <param name="OnWarning">Receives the warnings; null for standard error.</param>
internal sealed record Strictness(bool IsStrict, Action<string>? OnWarning = null)
{
    /// <summary>The most warnings that one receiver gets.</summary>
    public const int MaxWarnings = 1000;

    private static readonly Action<string> ToStandardError = text => Console.Error.WriteLine($"HarmonyDB: {text}");
    private static readonly ConditionalWeakTable<Action<string>, ConcurrentDictionary<(Type, string), bool>> Sent = [];

    [ThreadStatic]
    private static Strictness? _encoding;

    public static Strictness Default { get; } = new(IsStrict: false);

    /// <summary>That of the write which calls a codec. It also reaches a codec that the program has wrapped.</summary>
    public static Strictness OfCaller => _encoding ?? Default;

    public byte[] Encode<T>(IValueCodec<T> codec, T value)
    {
        Strictness? outer = _encoding;
        _encoding = this;
        try
        {
            return codec.Encode(value);
        }
        finally
        {
            _encoding = outer;
        }
    }

    /// <summary>Judges the differences between a value and its copy.</summary>
    /// <exception cref="NotSupportedException">One is a loss, or none is allowed.</exception>
    public void Check(Type type, List<Difference> differences)
    {
        if (differences.FindLast(each => IsStrict || each.Problem.IsLoss) is { } refused)
        {
            throw new NotSupportedException($"A {type} cannot be stored: ${refused.Path}{refused.Problem.Text}");
        }

        foreach ((Type owner, string member, string path, Problem problem) in differences)
        {
            Warn(owner, member, $"A {type} is accepted, but ${path}{problem.Text}");
        }
    }

    /// <summary>Judges a local time in a key, an indexed value or a bound.</summary>
    /// <param name="type">The type that holds it.</param>
    /// <param name="role">What it is, such as "a key".</param>
    /// <param name="collection">The collection. Names may be computed, so only the first one is reported.</param>
    /// <exception cref="ArgumentException">It is not allowed.</exception>
    public void CheckLocalTime(Type type, string role, string collection)
    {
        string text = $"In \"{collection}\", {role} has a local DateTime ({type}). It depends on the node's time zone, "
            + "and is stored as UTC. Call ToUniversalTime(), which finds the same entries, or use DateOnly for a date.";
        if (IsStrict)
        {
            throw new ArgumentException(text);
        }

        Warn(type, role, text);
    }

    /// <summary>Sends a warning, unless the receiver has had one for this type and member.</summary>
    public void Warn(Type type, string member, string text)
    {
        Action<string> receiver = OnWarning ?? ToStandardError;
        ConcurrentDictionary<(Type, string), bool> sent = Sent.GetOrAdd(receiver, static _ => new());
        if (!sent.ContainsKey((type, member)) && sent.Count < MaxWarnings && sent.TryAdd((type, member), true))
        {
            receiver(text);
        }
    }
}
