using System.Buffers.Binary;

namespace HarmonyDB.Storage.Tree;

/// <content>The trees nested in this one, and its sequence.</content>
public sealed partial class TreeWriter
{
    /// <summary>The last number that <see cref="NextSequence"/> returned; 0 for a new tree. It can be set.</summary>
    /// <exception cref="ObjectDisposedException">The transaction has ended.</exception>
    /// <exception cref="InvalidOperationException">The tree was deleted.</exception>
    public ulong Sequence
    {
        get
        {
            ThrowIfDeleted();
            return _transaction.TryOpenTree(NestedName.Sequences) is { } sequences
                && sequences.TryGet(Name, out ReadOnlySpan<byte> value)
                    ? NestedName.ReadSequence(value)
                    : 0;
        }

        set
        {
            ThrowIfDeleted();
            Span<byte> bytes = stackalloc byte[sizeof(ulong)];
            BinaryPrimitives.WriteUInt64LittleEndian(bytes, value);
            _transaction.OpenTree(NestedName.Sequences).Put(Name, bytes);
        }
    }

    /// <summary>Whether this transaction has deleted the tree. It then reads as empty, and rejects writes.</summary>
    internal bool IsDeleted { get; set; }

    /// <summary>Returns 1, 2, 3 and so on. A number is used up only if the transaction commits.</summary>
    /// <exception cref="OverflowException">The sequence is at its largest value.</exception>
    /// <inheritdoc cref="Sequence" path="/exception"/>
    public ulong NextSequence() => Sequence = checked(Sequence + 1);

    /// <summary>Opens a nested tree, creating it if it is missing. Its name is apart from this tree's keys.</summary>
    /// <param name="name">
    /// At least 1 byte. With the names above it, 2 bytes for each of those and 18 more, at most the longest key.
    /// </param>
    /// <exception cref="ArgumentOutOfRangeException">The name is empty or too long.</exception>
    /// <inheritdoc cref="Sequence" path="/exception"/>
    public TreeWriter OpenTree(ReadOnlySpan<byte> name) => _transaction.OpenTree(ChildName(name));

    /// <summary>Deletes a nested tree with its entries, its sequence and all trees below it.</summary>
    /// <inheritdoc cref="WriteTransaction.DeleteTree" path="/*[not(self::summary)]"/>
    public bool DeleteTree(ReadOnlySpan<byte> name) => _transaction.DeleteTree(ChildName(name));

    /// <summary>The names of the trees nested directly in this one, in order.</summary>
    /// <inheritdoc cref="Sequence" path="/exception"/>
    public IReadOnlyList<byte[]> ListTrees()
    {
        ThrowIfDeleted();
        return _transaction.NamesAfter(NestedName.Child(Name, []));
    }

    private byte[] ChildName(ReadOnlySpan<byte> name)
    {
        ThrowIfDeleted();
        ArgumentOutOfRangeException.ThrowIfZero(name.Length, nameof(name));
        return NestedName.Child(Name, name);
    }

    private void ThrowIfDeleted()
    {
        if (IsDeleted)
        {
            Throw();
        }

        static void Throw() =>
            throw new InvalidOperationException("The tree was deleted. Open it again to create a new one.");
    }
}
