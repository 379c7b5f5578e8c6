using System.Collections;
using System.Collections.Immutable;
using System.Globalization;
using System.Numerics;
using System.Reflection;

namespace HarmonyDB.Persistence.Tests;

/// <summary>Builds random types out of generic shapes, and random values of them.</summary>
internal sealed class RandomValues(int seed)
{
    private static readonly Array[] Scalars =
    [
        new[] { true, false },
        new[] { 0, -1, int.MaxValue },
        new[] { 0L, long.MinValue, long.MaxValue },
        new[] { ulong.MinValue, ulong.MaxValue },
        new byte[] { 0, 255 },
        new[] { 0, 0.1 + 0.2, double.NaN, double.NegativeInfinity, 1e308 },
        new[] { 0, 0.1f, float.MaxValue },
        new[] { 0, 7.10m, decimal.MaxValue, 4444555566667777.25m },
        new[] { BigInteger.Zero, BigInteger.Pow(10, 40) },
        new[] { 'a', '\0', '\uD83D' },
        new[] { "", "Zürich \U0001F600", "2026-07-01T09:30:00+05:30", "$type", "cut \uD83D", "\"\\\n" },
        new[] { Guid.Empty, Guid.AllBitsSet },
        new[] { DayOfWeek.Sunday, DayOfWeek.Friday, (DayOfWeek)99 },
        new[] { FileShare.None, FileShare.Read | FileShare.Delete },
        new[] { default, DateTime.UnixEpoch.AddTicks(1), new(2026, 3, 8, 2, 30, 0, DateTimeKind.Local),
            DateTime.MaxValue },
        new[] { default, new DateTimeOffset(2026, 7, 1, 9, 30, 0, TimeSpan.FromHours(5.5)) },
        new[] { DateOnly.MinValue, new(2026, 1, 2) },
        new[] { TimeOnly.MinValue, new(8, 15, 42, 7) },
        new[] { TimeSpan.Zero, TimeSpan.FromTicks(-1), TimeSpan.MaxValue },
        new[] { new Uri("https://example.org/a?b=1") },
        new byte[][] { [], [0, 255] },
    ];

    private static readonly string[] Shapes =
    [
        nameof(Positional), nameof(Initialized), nameof(GetOnly), nameof(PrivateSetter), nameof(PrivateField),
        nameof(Struct), nameof(Polymorphic), nameof(Subclass), nameof(Untyped), nameof(Shared), nameof(Renamed),
        nameof(ArrayOf), nameof(ListOf), nameof(Literal), nameof(Query), nameof(ImmutableOf), nameof(StackOf),
        nameof(DictionaryOf), nameof(SortedOf), nameof(Tuple), nameof(Pair), nameof(Doubling),
    ];

    private readonly Random _random = new(seed);

    private interface IShape;

    /// <summary>A value that is no scalar, as events are.</summary>
    public object Next() => Wrap(NextMaker(_random.Next(3)), Shapes[_random.Next(11)]).DynamicInvoke()!;

    /// <summary>All that a value holds, also in private fields. Only the class of a collection is left out.</summary>
    public static string Describe(object? value) => value switch
    {
        null => "null",
        DateTime or DateTimeOffset or DateOnly or TimeOnly =>
            $"{value.GetType().Name} {((IFormattable)value).ToString("O", null)}",
        decimal number => $"Decimal {(number == 0 ? 0 : number).ToString(CultureInfo.InvariantCulture)}",
        string or char or bool or IFormattable =>
            $"{value.GetType().Name} {Convert.ToString(value, CultureInfo.InvariantCulture)}",
        IEnumerable items => $"[{string.Join(", ", items.Cast<object?>().Select(Describe))}]",
        _ => value.GetType().Name + Describe(FieldsOf(value.GetType()).Select(field => field.GetValue(value))),
    };

    private static IEnumerable<FieldInfo> FieldsOf(Type? type) => type is null
        ? []
        : type.GetFields(
            BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly)
            .Concat(FieldsOf(type.BaseType));

    private Delegate NextMaker(int depth)
    {
        if (depth > 0)
        {
            return Wrap(NextMaker(depth - 1), Shapes[_random.Next(Shapes.Length)]);
        }

        Array values = Scalars[_random.Next(Scalars.Length)];
        return Call(nameof(OneOf), values.GetType().GetElementType()!, values);
    }

    private Delegate Wrap(Delegate inner, string shape) => Call(shape, inner.Method.ReturnType, inner);

    private Delegate Call(string name, Type type, object argument)
    {
        MethodInfo method = typeof(RandomValues)
            .GetMethod(name, BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static)!;
        return (Delegate)method.MakeGenericMethod(type).Invoke(this, [argument])!;
    }

    private Func<T> OneOf<T>(T[] values) => () => values[_random.Next(values.Length)];

    private T[] Some<T>(Func<T> next) => [.. Enumerable.Range(0, _random.Next(3)).Select(_ => next())];

    private T? Maybe<T>(Func<T> next) => _random.Next(3) == 0 ? default : next();

    private Func<Record<T>> Positional<T>(Func<T> next) => () => new(next(), Maybe(next));

    private Func<WithInitializers<T>> Initialized<T>(Func<T> next) => () =>
        new() { Value = Maybe(next), Wanted = _random.Next(2) == 0, Coupon = Maybe(() => "x") };

    private Func<WithGetter<T>> GetOnly<T>(Func<T> next) => () => new WithGetter<T>().With(Some(next));

    private Func<WithPrivateSetter<T>> PrivateSetter<T>(Func<T> next) => () =>
        new WithPrivateSetter<T>().With(Maybe(next));

    private Func<WithPrivateField<T>> PrivateField<T>(Func<T> next) => () =>
        new WithPrivateField<T>().With(Maybe(next));

    private Func<Value<T>> Struct<T>(Func<T> next) => () => new(next(), _random.Next(2) == 0 ? null : 0);

    private Func<Record<IShape>> Polymorphic<T>(Func<T> next) => () =>
        new(new Derived<T>(next()), Maybe(() => new Base()));

    private Func<Record<Base>> Subclass<T>(Func<T> next) => () => new(new(), Maybe(() => new Derived<T>(next())));

    private Func<Record<object?>> Untyped<T>(Func<T> next) => () => new(next(), new object?[] { Maybe(next) });

    private Func<Record<T>> Shared<T>(Func<T> next) => () =>
    {
        T same = next();
        return new(same, _random.Next(4) == 0 ? default : same);
    };

    private Func<WithAttributes<T>> Renamed<T>(Func<T> next) => () => new(Maybe(next));

    private Func<T[]> ArrayOf<T>(Func<T> next) => () => Some(next);

    private Func<List<T?>> ListOf<T>(Func<T> next) => () => [.. Some(() => Maybe(next))];

    private Func<IReadOnlyList<T>> Literal<T>(Func<T> next) => () => _random.Next(2) == 0 ? [next()] : [next(), next()];

    private Func<IEnumerable<T>> Query<T>(Func<T> next) => () => Some(next).Where(_ => true);

    private Func<ImmutableList<T>> ImmutableOf<T>(Func<T> next) => () => [.. Some(next)];

    private Func<Stack<T>> StackOf<T>(Func<T> next) => () => new(Some(next));

    private Func<Dictionary<string, T>> DictionaryOf<T>(Func<T> next) => () =>
        Some(next).Index().ToDictionary(each => $"key {each.Index}", each => each.Item);

    private Func<IDictionary<int, T>> SortedOf<T>(Func<T> next) => () =>
        new SortedDictionary<int, T>(Some(next).Index().ToDictionary(each => -each.Index, each => each.Item));

    private Func<(T, int)> Tuple<T>(Func<T> next) => () => (next(), _random.Next(2));

    private Func<KeyValuePair<string, T>> Pair<T>(Func<T> next) => () => new($"{_random.Next(2)}", next());

    private Func<WithArithmetic<T>> Doubling<T>(Func<T> next) => () => new(next(), _random.Next(2));

    private readonly record struct Value<T>(T Content, int? Count);

    private sealed record Record<T>(T First, T? Second);

    private record Base : IShape;

    private sealed record Derived<T>(T Content) : Base;

    private sealed record WithAttributes<T>([property: Newtonsoft.Json.JsonProperty("stored")] T? Content);

    private sealed class WithInitializers<T>
    {
        public T? Value { get; init; }

        public bool Wanted { get; init; } = true;

        public string? Coupon { get; init; } = "WELCOME";
    }

    private sealed class WithGetter<T>
    {
        public List<T> Items { get; } = [];

        public WithGetter<T> With(T[] items)
        {
            Items.AddRange(items);
            return this;
        }
    }

    private sealed class WithPrivateSetter<T>
    {
        public T? Content { get; private set; }

        public WithPrivateSetter<T> With(T? content)
        {
            Content = content;
            return this;
        }
    }

    private sealed class WithPrivateField<T>
    {
        private T? _content;

        public string Name { get; set; } = "a";

        public T? Content() => _content;

        public WithPrivateField<T> With(T? content)
        {
            _content = content;
            return this;
        }
    }

    private sealed class WithArithmetic<T>(T content, int count)
    {
        public T Content { get; } = content;

        public int Count { get; } = count * 2;
    }
}
