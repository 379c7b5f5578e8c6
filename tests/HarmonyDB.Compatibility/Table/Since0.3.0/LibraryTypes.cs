using System.Text.Json.Serialization;

namespace HarmonyDB.Compatibility;

// The types of an application for a lending library.
internal interface INotice;

internal sealed record Overdue(int Days) : INotice;

internal record Book(string Title, int Pages);

internal sealed record LazyBook(string Title, int Pages) : Book(Title, Pages);

internal sealed record SignedBook(string Title, int Pages, string SignedBy) : Book(Title, Pages);

internal sealed record TitleOnly(string Title);

internal sealed record Holder<T>(T Content);

internal readonly record struct Isbn(string Digits);

[JsonDerivedType(typeof(Disc), "disc")]
internal abstract record Medium;

internal sealed record Disc(int Minutes) : Medium;

internal sealed record Fine(int Days)
{
    public int Cents { get; } = 20 * Days;
}

internal sealed record Recall(string Title)
{
    public Guid Correlation { get; } = Guid.NewGuid();
}

internal sealed record Membership(int Age)
{
    public Tariff Tariff { get; } = Age < 18 ? Tariff.Child : Tariff.Adult;
}

internal sealed class Tariff
{
    private Tariff(int euros) => Euros = euros;

    public static Tariff Child { get; } = new(0);

    public static Tariff Adult { get; } = new(25);

    public int Euros { get; }
}

internal sealed class Volume
{
    public int Number { get; set; }

    public Volume? Sibling { get; set; }
}

internal sealed class Summary
{
    private string[]? _words;

    public string Text { get; set; } = "";

    public int CountWords() => (_words ??= Text.Split(' ')).Length;
}

internal sealed class Draft
{
    private bool _isOpen;

    public string Text { get; set; } = "";

    internal int Cursor { get; set; }

    public void Open() => _isOpen = true;

    public bool IsOpen() => _isOpen;
}

internal sealed class Loan<TNotice>
{
    private readonly List<TNotice> _notices = [];

    public int Reminders { get; set; }

    public IReadOnlyList<TNotice> Notices => _notices;

    public void Remind(TNotice notice)
    {
        Reminders++;
        _notices.Add(notice);
    }
}

internal sealed class Turnstile
{
    public int Visitors { get; private set; }

    public void Pass() => Visitors++;
}

internal sealed class Shelf
{
    public List<string> Titles { get; } = [];
}
