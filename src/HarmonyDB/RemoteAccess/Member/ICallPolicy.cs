using HarmonyDB.Messages;

namespace HarmonyDB.RemoteAccess;

/// <summary>Restricts the calls of a node that is not a peer. Thread-safe.</summary>
internal interface ICallPolicy
{
    /// <summary>Runs a method as far as its caller may. It can end the call with <paramref name="cancel"/>.</summary>
    Task ServeAsync(
        RemoteMethod method, ReadOnlyMemory<byte> request, RemoteCallContext context, SendResponse send, Action cancel);

    /// <summary>What the caller learns of a failure.</summary>
    RemoteFailure ToWire(Exception failure);
}
