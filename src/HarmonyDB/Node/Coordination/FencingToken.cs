using System.Text;
using HarmonyDB.Client;

namespace HarmonyDB.Coordination;

/// <summary>
/// Proof of one acquisition of a lease, by which a resource can reject the writes of a former holder.
/// </summary>
/// <param name="Key">The lease's key in its database.</param>
/// <param name="Value">The revision of the acquisition. It is greater than that of every earlier one.</param>
public sealed record FencingToken(string Key, long Value)
{
    /// <summary>
    /// A condition for a transaction in the lease's database. It holds only while this acquisition lasts.
    /// </summary>
    public TxnCompare ToCompare() => TxnCompare.ModRevision(Encoding.UTF8.GetBytes(Key), TxnCompareResult.Equal, Value);
}
