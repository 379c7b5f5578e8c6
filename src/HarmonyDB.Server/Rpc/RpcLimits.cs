namespace HarmonyDB.Server.Rpc;

/// <summary>A server's limits.</summary>
/// <param name="MessageBytesMax">Longest message of a caller, in bytes.</param>
/// <param name="CallsMax">The most concurrent unary calls.</param>
/// <param name="StreamsMax">
/// The most concurrent long-lived calls. They are counted separately, so that watchers cannot lock out writers.
/// </param>
/// <param name="SendTimeout">
/// How long a caller may read nothing of a response before the call is aborted. With one more second for each 64 KiB of
/// the message limit, it is also the time to send a request.
/// </param>
/// <param name="ArrivingBytesMax">The most bytes of partly received messages.</param>
internal sealed record RpcLimits(
    long MessageBytesMax, int CallsMax, int StreamsMax, TimeSpan SendTimeout, long ArrivingBytesMax);
