using System.Text;
using HarmonyDB.Client;

namespace HarmonyDB.Coordination;

/// <summary>The transactions of one owner on the key of one lease.</summary>
/// <remarks>
/// The key's value is the owner's name, a random id and the number of the transaction that wrote it. A transaction
/// changes only values with that id and a lower number, so one that timed out and is applied late cannot undo a later
/// one. Not thread-safe.
/// </remarks>
internal sealed class LeaseKey(string key, string owner)
{
    private readonly byte[] _key = Encoding.UTF8.GetBytes(key);
    private readonly string _owner = $"{owner} {Guid.NewGuid():N} ";
    private long _number;

    public string Name => key;

    /// <summary>Whether a transaction of <see cref="Take"/> wrote the key.</summary>
    public static bool WasTaken(TxnResult result) => result.Succeeded || ((TxnResult)result.Results[0]).Succeeded;

    /// <summary>Writes the key if it is absent, or is left from an earlier transaction of this owner.</summary>
    public TxnRequest Take(long lease)
    {
        byte[] value = NextValue();
        var put = new PutRequest(_key, value) { Lease = lease };
        var ifAbsent = new TxnRequest
        {
            Compares = [TxnCompare.Version(_key, TxnCompareResult.Equal, 0)],
            Success = [put],
        };
        return new TxnRequest { Compares = IsOwnAndBefore(value), Success = [put], Failure = [ifAbsent] };
    }

    /// <summary>Deletes what earlier transactions of this owner wrote. It can be repeated at any time.</summary>
    public TxnRequest Delete() =>
        new() { Compares = IsOwnAndBefore(NextValue()), Success = [new DeleteRangeRequest(_key)] };

    private byte[] NextValue() => Encoding.UTF8.GetBytes($"{_owner}{++_number:D19}");

    private TxnCompare[] IsOwnAndBefore(byte[] value) =>
    [
        TxnCompare.Value(_key, TxnCompareResult.Greater, Encoding.UTF8.GetBytes(_owner)),
        TxnCompare.Value(_key, TxnCompareResult.Less, value),
    ];
}
