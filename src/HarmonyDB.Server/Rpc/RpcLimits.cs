namespace HarmonyDB.Server.Rpc;

/// <summary>What a server takes at most.</summary>
/// <param name="MessageBytesMax">Longest message of a caller, in bytes.</param>
/// <param name="CallsMax">Most calls at a time that have one message each way.</param>
/// <param name="StreamsMax">
/// Most calls at a time that last: counted apart, because those who watch must not keep out those who write.
/// </param>
/// <param name="SendTimeout">
/// How long a caller may take nothing of an answer before it is cut off; and, with a second more for each 64 KiB that a
/// message may have, how long its own may take.
/// </param>
/// <param name="ArrivingBytesMax">Most bytes of messages that have come in part.</param>
internal sealed record RpcLimits(
    long MessageBytesMax, int CallsMax, int StreamsMax, TimeSpan SendTimeout, long ArrivingBytesMax);
