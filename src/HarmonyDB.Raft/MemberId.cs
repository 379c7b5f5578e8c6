using System.Globalization;

namespace HarmonyDB.Raft;

/// <summary>
/// Identifies a member of the cluster, as candidateId and leaderId do in the Raft paper, figure 2. An id is assigned
/// once and never reused, not even by a machine that comes back without its data.
/// </summary>
/// <param name="Value">The number; zero is <see cref="None"/>.</param>
public readonly record struct MemberId(ulong Value) : IComparable<MemberId>
{
    /// <summary>No member: an unknown leader, a vote not cast.</summary>
    public static MemberId None => default;

    /// <summary>Whether this is <see cref="None"/>.</summary>
    public bool IsNone => Value == 0;

    /// <inheritdoc/>
    public int CompareTo(MemberId other) => Value.CompareTo(other.Value);

    /// <summary>Numeric order.</summary>
    public static bool operator <(MemberId left, MemberId right) => left.Value < right.Value;

    /// <summary>Numeric order.</summary>
    public static bool operator >(MemberId left, MemberId right) => left.Value > right.Value;

    /// <summary>Numeric order.</summary>
    public static bool operator <=(MemberId left, MemberId right) => left.Value <= right.Value;

    /// <summary>Numeric order.</summary>
    public static bool operator >=(MemberId left, MemberId right) => left.Value >= right.Value;

    /// <summary>The number, in hexadecimal without leading zeros.</summary>
    public override string ToString() => Value.ToString("x", CultureInfo.InvariantCulture);
}
