using System.Numerics;

namespace HarmonyDB.Storage.Tree;

/// <summary>Pages that a transaction unlinked, out of one word of a <see cref="PageBitmap"/>.</summary>
/// <param name="Word">The word: the page numbers divided by 64.</param>
/// <param name="Bits">One bit for each page.</param>
/// <param name="Birth">The transaction that wrote them, or a later one with no pinned state in between.</param>
internal readonly record struct RetiredPages(int Word, ulong Bits, ulong Birth)
{
    internal int Count => BitOperations.PopCount(Bits);
}
