using System.Collections.Concurrent;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.RemoteAccess;

namespace HarmonyDB.Server.Services;

/// <summary>One application's calls on this member. The stream loses no message, so their numbers are unused.</summary>
/// <remarks>For one task at a time.</remarks>
internal sealed class ApplicationChannel(
    HarmonyDb member, Caller caller, ResponseQueue responses, ApplicationBudgets budgets) : IDisposable
{
    private readonly IMemberDatabase _database = (IMemberDatabase)member.OnBehalfOf(() => caller).WithoutSession;
    private readonly ApplicationCallPolicy _policy = new(member, caller, responses, budgets);
    private readonly ConcurrentDictionary<ulong, ServedCall> _calls = new();

    /// <summary>Takes a message of the application's channel. A new channel ends the calls of the old one.</summary>
    public void Receive(ClientFrames message)
    {
        if (responses.SwitchTo(message.Channel))
        {
            CancelAll();
        }

        if (message.Frames.Count == 0)
        {
            responses.AddState();
        }

        foreach (ClientFrame frame in message.Frames)
        {
            if (frame.Method.Length > 0)
            {
                Open(frame);
            }
            else if (frame.Cancels)
            {
                _calls.GetValueOrDefault(frame.Call)?.Cancel();
            }
            else
            {
                _calls.GetValueOrDefault(frame.Call)?.Receive(frame);
            }
        }
    }

    /// <summary>Ends all calls.</summary>
    public void Dispose() => CancelAll();

    private void Open(ClientFrame opening)
    {
        long bytes = Budgets.CallBytes + (2L * opening.CalculateSize());
        if (_calls.ContainsKey(opening.Call))
        {
            return;
        }

        if (budgets.Calls.TryEnter(bytes) is { } full)
        {
            responses.Add(new MemberFrame { Call = opening.Call, EndsCall = true, Failure = _policy.ToWire(full) });
            return;
        }

        ServedCall call = _calls[opening.Call] = new(_policy);
        call.Start(opening, _database, frame =>
        {
            if (frame.EndsCall)
            {
                _calls.TryRemove(frame.Call, out _);
                budgets.Calls.Leave(bytes);
            }

            responses.Add(frame);
        });
    }

    private void CancelAll()
    {
        foreach (ServedCall call in _calls.Values)
        {
            call.Cancel();
        }
    }
}
