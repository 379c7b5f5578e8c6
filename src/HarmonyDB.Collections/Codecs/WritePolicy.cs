using System.Collections.Concurrent;
using System.Runtime.CompilerServices;

namespace HarmonyDB.Collections;

/// <summary>Decides in which form a value is written, and what happens if it would not read back equal.</summary>
/// <remarks>Thread-safe.</remarks>
/// <param name="IsStrict">Whether every difference is refused. Otherwise only a loss is, and the others warn.</param>
/// <param name="OnWarning">Receives the warnings; null for standard error.</param>
internal sealed record WritePolicy(bool IsStrict, Action<string>? OnWarning = null)
{
    /// <summary>The most warnings that one receiver gets.</summary>
    public const int MaxWarnings = 1000;

    private static readonly Action<string> ToStandardError = text => Console.Error.WriteLine($"HarmonyDB: {text}");
    private static readonly ConditionalWeakTable<Action<string>, ConcurrentDictionary<(Type, string), bool>> Sent = [];

    [ThreadStatic]
    private static Call _call;

    public static WritePolicy Default { get; } = new(IsStrict: true);

    /// <summary>That of the write which calls a codec. It also reaches a codec that the program has wrapped.</summary>
    public static WritePolicy OfCaller => _call.Policy ?? Default;

    /// <summary>The forms that the database's readers know.</summary>
    public ValueForms Forms { get; init; } = ValueForms.Newest;

    /// <summary>False if a codec need not find out whether its value has two forms.</summary>
    public static bool CallerMayNeedOldForm => _call.NeedsOldForm || OfCaller.Forms.AreNew is not true;

    /// <summary>Tells a codec, whose value has a new form and an old one, whether to write the old one.</summary>
    public static bool CallerNeedsOldForm()
    {
        _call.HasTwoForms = true;
        return _call.NeedsOldForm;
    }

    /// <summary>Encodes a value before it returns, and waits only if the form depends on an unknown version.</summary>
    public ValueTask<byte[]> EncodeAsync<T>(IValueCodec<T> codec, T value, CancellationToken cancellationToken)
    {
        bool? areNew = Forms.AreNew;
        byte[] encoded = Encode(codec, value, needsOldForm: areNew is false, out bool hasTwoForms);
        if (areNew is not null || !hasTwoForms)
        {
            return new(encoded);
        }

        try
        {
            return ChooseAsync(encoded, Encode(codec, value, needsOldForm: true, out _), null, cancellationToken);
        }
        catch (NotSupportedException refusal)
        {
            return ChooseAsync(encoded, null, refusal, cancellationToken);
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

    /// <summary>Judges a local time whose key depends on the time zone of the node that computes it.</summary>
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

    /// <summary>Sends a warning that is not about a type.</summary>
    public void Report(string text) => (OnWarning ?? ToStandardError)(text);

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

    private byte[] Encode<T>(IValueCodec<T> codec, T value, bool needsOldForm, out bool hasTwoForms)
    {
        Call outer = _call;
        _call = new Call(this, needsOldForm);
        try
        {
            byte[] encoded = codec.Encode(value);
            hasTwoForms = _call.HasTwoForms;
            return encoded;
        }
        finally
        {
            _call = outer;
        }
    }

    private async ValueTask<byte[]> ChooseAsync(
        byte[] newForm, byte[]? oldForm, NotSupportedException? refusal, CancellationToken cancellationToken) =>
        await Forms.AreNewAsync(cancellationToken).ConfigureAwait(false) ? newForm : oldForm ?? throw refusal!;

    private record struct Call(WritePolicy? Policy, bool NeedsOldForm, bool HasTwoForms = false);
}
