using HarmonyDB.Messages;

namespace HarmonyDB.Actors;

/// <summary>To LogActor and StorageActor: flush or apply the work received so far.</summary>
internal sealed class Gathered : ILocalMessage
{
    /// <summary>The one instance.</summary>
    public static readonly Gathered Instance = new();

    private Gathered()
    {
    }
}

/// <summary>To any actor of a node: a timer has fired.</summary>
internal sealed class ClockTick : ILocalMessage
{
    /// <summary>The one instance.</summary>
    public static readonly ClockTick Instance = new();

    private ClockTick()
    {
    }
}
