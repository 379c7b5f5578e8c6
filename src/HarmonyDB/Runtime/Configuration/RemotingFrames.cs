using Akka.Configuration;

namespace HarmonyDB.Configuration;

/// <summary>Limits that follow from Akka.Remote's maximum frame size.</summary>
internal static class RemotingFrames
{
    // A response shares its connection with heartbeats, which must not wait behind a larger one.
    private const int MaxResponseBytesCeiling = 4 << 20;

    /// <summary>The maximum frame size in bytes; 0 without remoting.</summary>
    public static long SizeBytes(Config config) => config.GetByteSize($"{HarmonyConfig.Tcp}.maximum-frame-size") ?? 0;

    /// <summary>The most bytes of results that one response to another node may carry.</summary>
    /// <param name="config">The ActorSystem's configuration.</param>
    /// <param name="limits">This node's limits.</param>
    public static int MaxResponseBytes(Config config, LimitSettings limits) => (int)Math.Clamp(
        SizeBytes(config) - LimitSettings.RequestOverheadBytes,
        limits.RequestBytesMaximum,
        Math.Max(MaxResponseBytesCeiling, limits.RequestBytesMaximum));
}
