using System.Runtime.InteropServices;

namespace HarmonyDB.Storage.Tree;

/// <summary>
/// The pages that the open write transaction allocated: a bitmap, and a list of the words it touched, so that a small
/// transaction does not scan the bitmap of a large file.
/// </summary>
internal sealed class AllocatedPages
{
    private readonly List<int> _words = [];

    internal PageBitmap Set { get; } = new();

    /// <summary>The words of <see cref="Set"/> that have pages. Some may be empty again, or listed twice.</summary>
    internal ReadOnlySpan<int> Words => CollectionsMarshal.AsSpan(_words);

    internal void Add(ulong page)
    {
        int word = checked((int)(page / 64));
        if (Set.Word(word) == 0)
        {
            if (_words.Count > 2 * Set.WordCount)
            {
                _words.Clear();
                _words.AddRange(Enumerable.Range(0, Set.WordCount).Where(index => Set.Word(index) != 0));
            }

            _words.Add(word);
        }

        Set.Add(page);
    }

    internal void Clear()
    {
        foreach (int word in _words)
        {
            Set.RemoveWord(word, ulong.MaxValue);
        }

        _words.Clear();
    }
}
