using System.Text;

namespace HarmonyDB.Storage.Tree;

/// <summary>The trees that a write transaction has opened, by their stored names.</summary>
internal sealed class OpenTrees
{
    // Most transactions open a few trees, which a search finds without allocating. Nested trees can be thousands.
    private const int MaxSearched = 32;

    private Dictionary<string, TreeWriter>? _byName;

    internal List<TreeWriter> All { get; } = [];

    internal TreeWriter? Find(ReadOnlySpan<byte> name)
    {
        if (_byName is not null)
        {
            return _byName.GetValueOrDefault(KeyOf(name));
        }

        foreach (TreeWriter open in All)
        {
            if (name.SequenceEqual(open.Name))
            {
                return open;
            }
        }

        return null;
    }

    internal void Add(TreeWriter tree)
    {
        All.Add(tree);
        _byName?.Add(KeyOf(tree.Name), tree);
        if (All.Count > MaxSearched)
        {
            _byName ??= All.ToDictionary(open => KeyOf(open.Name));

            // Each written tree holds buffers for the longest key. An older one rents them again when it needs them.
            TreeWriter older = All[^MaxSearched];
            older.ForgetAddresses();
            older.End();
        }
    }

    internal void Remove(TreeWriter tree)
    {
        All.RemoveAt(All.LastIndexOf(tree));
        _byName?.Remove(KeyOf(tree.Name));
        tree.End();
    }

    private static string KeyOf(ReadOnlySpan<byte> name) => Encoding.Latin1.GetString(name);
}
