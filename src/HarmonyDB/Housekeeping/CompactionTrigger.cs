using System.Text;
using HarmonyDB.Client;

namespace HarmonyDB.Housekeeping;

/// <summary>Keys that a feature rewrites all the time. The first one turns on <c>compaction.mode = auto</c>.</summary>
/// <param name="prefix">What the keys begin with.</param>
/// <param name="cause">What the log calls such a key.</param>
internal sealed class CompactionTrigger(string prefix, string cause)
{
    public string Cause => cause;

    /// <summary>Reads the first such key.</summary>
    public RangeRequest FirstKey { get; } =
        new(Encoding.UTF8.GetBytes(prefix), RangeEnd.OfPrefix(Encoding.UTF8.GetBytes(prefix)))
        {
            Limit = 1,
            KeysOnly = true,
            WithoutCount = true,
        };
}
